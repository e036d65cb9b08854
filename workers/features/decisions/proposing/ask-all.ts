/**
 * Asks all acceptors of a set at once, and decides how long to wait for their replies. A silent acceptor must not delay
 * a decision. So once enough calls have ended, the remaining acceptors get only a short time (SPEC P8).
 */
import { majorityOf } from "../../../../src/paxos/membership.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { isAnswer, type Replies } from "./calls.ts";
import type { KnownVotes } from "./known-votes.ts";

interface CallCounts {
  /** The calls that have ended in any way, also by a refusal or a timeout. */
  ended: number;
  /** The calls that the acceptor has answered. */
  answered: number;
}

/** The last wait: when the remaining acceptors' time begins, and how long it is. */
export interface LastWait {
  readonly ms: number;
  shouldBegin(calls: Readonly<CallCounts>, majority: number): boolean;
}

/** For requests that an acceptor answers at once: ballots and ordinary reads. */
export const afterMajority: LastWait = {
  ms: limits.log.openSlotWaitMs,
  shouldBegin: (calls, majority) => calls.answered >= majority,
};

/**
 * For a waiting read, whose reply an acceptor holds back until it has a vote (P9). The first vote shows that a proposal
 * is under way. And once a majority's calls have ended, that majority could choose a value without this read noticing.
 */
export const afterFirstVote = (votes: KnownVotes): LastWait => ({
  ms: limits.decisions.pollMs,
  shouldBegin: (calls, majority) => votes.hasAnyVote || calls.ended >= majority,
});

export interface Exchange {
  readonly lastWait: LastWait;
  /** Calls the acceptor of one region. */
  ask(region: string): Promise<Replies>;
  /** Handles the end of one call. @returns `done` if no further reply is needed. */
  onReplies(region: string, replies: Replies): "done" | "needs-more";
}

/** Resolves when no further reply is needed or worth waiting for. `onReplies` is not called after that. */
export async function askAll(context: RequestContext, set: KnownSet, exchange: Exchange): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const { lastWait } = exchange;
  const majority = majorityOf(set.members.length);
  const calls: CallCounts = { ended: 0, answered: 0 };
  let isFinished = false;
  let cancelLastWait: (() => void) | null = null;

  function finish(): void {
    isFinished = true;
    cancelLastWait?.();
    resolve();
  }

  function onCallEnded(region: string, replies: Replies): void {
    if (isFinished) return;
    calls.ended += 1;
    if (isAnswer(replies)) calls.answered += 1;

    const need = exchange.onReplies(region, replies);
    const haveAllEnded = calls.ended === set.members.length;
    // A set is sealed when new acceptors have replaced it, so its remaining replies cannot help.
    if (need === "done" || haveAllEnded || set.sealed) return finish();

    const isInLastWait = cancelLastWait !== null;
    if (!isInLastWait && lastWait.shouldBegin(calls, majority)) cancelLastWait = context.after(lastWait.ms, finish);
  }

  for (const { region } of set.members) {
    exchange
      .ask(region)
      .then((replies) => onCallEnded(region, replies))
      .catch(reject);
  }
  return promise;
}
