/**
 * Applies chosen values from the log to the store, in order, and records the age of the store's state. Stops
 * permanently at a value that it cannot apply. Upholds L1, L4, L11 and R4.
 */
import { assert } from "../../support/assert.ts";
import { instant, type Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { decodeBatch } from "../../store/commands/batch-codec.ts";
import type { Command, Outcome } from "../../store/shared/command.ts";
import { SEMANTICS } from "../../store/shared/semantics.ts";
import type { Store } from "../../store/store.ts";
import type { Log } from "../consensus/log.ts";
import type { Step } from "../step.ts";

export type OnOutcome = (command: Command, outcome: Outcome) => void;

export class Applier {
  readonly #store: Store;
  readonly #log: Log;
  readonly #onApplied: (step: Step) => void;
  #halted: string | null = null;
  /** The start of the last completed confirmation that this state is current (R4). */
  #confirmedAt: Instant | null = null;
  /** Confirmations that began before this time do not count. */
  #since = instant(0);

  /** @param onApplied called after each batch, before the next one is applied. */
  constructor(store: Store, log: Log, onApplied: (step: Step) => void = () => undefined) {
    this.#onApplied = onApplied;
    this.#store = store;
    this.#log = log;
  }

  /** The reason why this replica has stopped applying (L4), or null. */
  get halted(): string | null {
    return this.#halted;
  }

  /** L1: applies the contiguous prefix of the chosen values. @returns true if anything was applied. */
  apply(step: Step, onOutcome: OnOutcome): boolean {
    const before = this.#store.appliedSlot;
    while (this.#halted === null && !this.#store.loading && this.#applyNext(step, onOutcome));
    return this.#store.appliedSlot > before;
  }

  #applyNext(step: Step, onOutcome: OnOutcome): boolean {
    const next = this.#log.nextChosen(this.#store.appliedSlot);
    if (next === null) return false;

    // Costly batches, such as large deletions, would block the replica. So the rest waits for the next event (L11).
    if (step.examined >= limits.store.examinedKeysPerEvent) {
      step.wakeBy(step.now + 1);
      return false;
    }

    // Skipping a batch that cannot be decoded would make this replica differ from its peers. So it stops for good (L4).
    const batch = decodeBatch(next.value);
    if ("type" in batch) {
      const why =
        batch.type === "malformed" ? batch.reason : `semantics ${batch.semantics}, this replica knows ${SEMANTICS}`;
      this.#halted = `slot ${next.slot} cannot be applied: ${why}`;
      return false;
    }

    const { examined } = this.#store;
    const outcomes = this.#store.apply(next.slot, next.value, batch);
    assert(this.#store.appliedSlot === next.slot, "L1 a batch advances the store by one slot");
    step.examined += this.#store.examined - examined;
    this.#onApplied(step);

    // If this leader's own proposal was chosen, the store was current when that proposal was sent (R4).
    const sentAt = this.#log.applied(next.slot);
    if (sentAt !== null) this.confirm(sentAt);

    batch.commands.forEach((command, i) => {
      const outcome = outcomes[i];
      assert(outcome !== undefined, "L1 each command of an applied batch has an outcome");
      onOutcome(command, outcome);
    });
    return true;
  }

  /** R4: forgets earlier confirmations if the clock was set back, because their age is then unknown. */
  forgetBefore(setBackAt: Instant): void {
    if (setBackAt === this.#since) return;
    this.#since = setBackAt;
    this.#confirmedAt = null;
  }

  /** R4: records that the store was confirmed as current at `startedAt`. */
  confirm(startedAt: Instant): void {
    if (startedAt < this.#since) return;
    this.#confirmedAt = instant(Math.max(this.#confirmedAt ?? 0, startedAt));
  }

  /** @returns the ms since the last completed confirmation began, or null if this replica has had none yet. */
  ageAt(now: Instant): number | null {
    return this.#confirmedAt === null ? null : Math.max(0, now - this.#confirmedAt);
  }
}
