/**
 * Finds out when a replica whose region has left the acceptor set may delete its rows: when a majority of the members
 * has durably applied all its slots. Asking a member also makes it fetch the slots that it lacks. Upholds L5 and M22.
 */
import type { Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { majorityOf } from "../../paxos/membership.ts";
import type { PeerReply } from "../messages.ts";
import type { Calls, Step } from "../step.ts";
import { Retries } from "./retries.ts";
import { SEMANTICS } from "../../store/shared/semantics.ts";

export class Departure {
  readonly #calls: Calls;
  readonly #members: readonly string[];
  readonly #retries = new Retries();
  #unanswered = 0;
  /** How many members have reported in this round that they have all of this replica's slots. */
  #having = 0;

  constructor(calls: Calls, members: readonly string[]) {
    this.#calls = calls;
    this.#members = members;
  }

  sendDue(step: Step, applied: Slot): void {
    if (this.#unanswered > 0 || !this.#retries.isDue(step)) return;
    [this.#unanswered, this.#having] = [this.#members.length, 0];
    for (const region of this.#members) {
      const message = { type: "digest", applied, knows: SEMANTICS } as const;
      this.#calls.send(step, { type: "departure", region }, { kind: "replica", region }, message, limits.log.callMs);
    }
  }

  /** @returns true if no replica needs the rows. */
  answered(step: Step, reply: PeerReply | null, applied: Slot): boolean {
    this.#unanswered -= 1;
    if (reply?.type === "progress" && reply.applied >= applied) this.#having += 1;
    if (this.#unanswered === 0) this.#retries.failed(step);
    return this.#having >= majorityOf(this.#members.length);
  }
}
