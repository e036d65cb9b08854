/**
 * The outcomes of commands that need no log: a stored outcome (X1), or a refusal for the deadline alone (X4). Such a
 * refusal must bypass the log, which would store it under the command's id. A replica that does not know the log's time
 * accepts the command, and checks it once it leads and knows the time. Never refuses a command that may be in the log.
 */
import { limits } from "../../support/limits.ts";
import type { Outcome } from "../../store/shared/command.ts";
import { settledOutcome, type KnownOutcome } from "../../store/tables/outcomes.ts";
import type { Store } from "../../store/store.ts";
import type { PendingCommands, Refusable, StorePosition } from "./pending-commands.ts";
import type { LogClock } from "../consensus/log-clock.ts";
import type { Step } from "../step.ts";

export class KnownOutcomes {
  readonly #store: Pick<Store, "remembered" | "logTime">;
  readonly #clock: LogClock;
  /** True if a command was accepted whose deadline may be too far ahead. */
  #isOpen = false;

  constructor(store: Pick<Store, "remembered" | "logTime">, clock: LogClock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** @param known the stored outcome of this id. @returns null if only the log can decide. */
  of(step: Step, command: Refusable, known: KnownOutcome | null = this.#store.remembered(command.id)): Outcome | null {
    const settled = settledOutcome(command, known);
    if (settled !== null) return settled;
    const { deadline } = command;
    const latest = this.#latestDeadline(step);
    if (latest === null) this.#isOpen = true;
    else if (deadline > latest) return { type: "deadline-too-far" };
    // T1: the deadline has passed for every replica. The refusal is given only if the log's time is known, because the
    // client computes a better deadline from that time.
    else if (deadline < this.#store.logTime) return { type: "past-deadline" };
    return null;
  }

  /** Checks the deadlines that were accepted while the log's time was unknown. A leader calls it before it proposes. */
  checkOpenDeadlines(step: Step, queue: PendingCommands, position: StorePosition): void {
    const latest = this.#isOpen ? this.#latestDeadline(step) : null;
    if (latest === null) return;
    this.#isOpen = false;
    queue.refuseAfter(step, latest, position);
  }

  /** The latest deadline that the log accepts, or null if this replica does not know the log's time. */
  #latestDeadline({ now }: Step): number | null {
    const time = this.#clock.isDisputed(now) ? null : this.#clock.read(now);
    return time === null ? null : Math.max(time, this.#store.logTime) + limits.store.deadlineAheadMs;
  }
}
