/**
 * Lets a client wait for a decision without polling (SPEC P9). Its gateway sends an inquiry, which asks for this
 * acceptor's vote. If there is no vote yet, the inquiry is held here, and is handled once there is one or its time is up.
 *
 * To Paxos, a held inquiry is only a message that arrives late. Nothing is stored: if the object restarts, the calls fail
 * and the gateways ask again.
 */
import { admit, sealedBy } from "../../../src/paxos/identity.ts";
import { stillInheriting } from "../../../src/paxos/change/acceptor.ts";
import { subjectsVotedBy, type AcceptorRequest, type Subject } from "../../../src/paxos/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import type { After } from "../../adapters/timers.ts";
import { DamagedRow } from "../../../src/paxos/acceptor.ts";
import type { AcceptorExecutor } from "./acceptor-executor.ts";

export class HeldInquiries {
  readonly #executor: AcceptorExecutor;
  readonly #after: After;
  /** For each decision, the functions that release its inquiries. */
  readonly #held = new Map<Subject, Set<() => void>>();
  /** The number of held inquiries of all decisions. */
  #count = 0;

  constructor(executor: AcceptorExecutor, after: After) {
    this.#executor = executor;
    this.#after = after;
  }

  /** Whether to `hold` the request. One that `admit` or `stillInheriting` would refuse gets that refusal at once. */
  mayHold(request: AcceptorRequest): request is AcceptorRequest & { type: "protocol"; holdMs: number } {
    if (request.type !== "protocol" || request.holdMs === undefined) return false;
    const { storage } = this.#executor;
    const { subject } = request.body;
    return (
      this.#count < limits.decisions.heldInquiries &&
      admit(storage.storedIdentity, storage.counter, request.address).admitted &&
      !this.#hasVote(subject) &&
      stillInheriting(storage, storage.storedIdentity, subject) === null
    );
  }

  /** Calls `handle` once the decision has a vote, new acceptors have replaced this one, or the time is up. */
  hold(subject: Subject, holdMs: number, handle: () => void): void {
    const held = this.#held.get(subject) ?? new Set();
    const release = (): void => {
      cancel();
      held.delete(release);
      if (held.size === 0) this.#held.delete(subject);
      this.#count -= 1;
      handle();
    };
    const cancel = this.#after(Math.min(holdMs, limits.decisions.holdMs), release);
    this.#held.set(subject, held.add(release));
    this.#count += 1;
  }

  /** Call this after the acceptor has handled a request. */
  releaseAfter(request: AcceptorRequest): void {
    if (this.#count === 0) return;

    // A sealed acceptor has been replaced, and never votes again. So all its inquiries must go to the new acceptors.
    const isSealed = sealedBy(this.#executor.storage.storedIdentity) !== null;
    for (const subject of isSealed ? this.#held.keys() : subjectsVotedBy(request)) {
      const held = this.#held.get(subject);
      if (held !== undefined && (isSealed || this.#hasVote(subject))) for (const release of held) release();
    }
  }

  #hasVote(subject: Subject): boolean {
    try {
      return this.#executor.storage.subjectState(subject).highest > 0;
    } catch (error) {
      // An inquiry about a damaged row will be declined. The row counts as a vote, so that this happens at once.
      if (error instanceof DamagedRow) return true;
      throw error;
    }
  }
}
