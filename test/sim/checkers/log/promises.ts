/**
 * A1-A3, D2, L6, T2: checks an acceptor's durable state after every step. The log's promise and floor never decrease,
 * even across restarts. The acceptor never votes below its promise, at or below its floor, or for a timestamp far ahead
 * of its clock. Every reply to a Paxos message or a group increases its counter.
 */
import type { Ballot } from "../../../../src/paxos/ballot.ts";
import { limits } from "../../../../src/support/limits.ts";
import { decodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";

interface Known {
  readonly promised: Ballot | null;
  readonly floor: number;
  readonly counter: number;
}

/** The ballot order of B1, implemented independently of the code under test. */
const outranks = (a: Ballot, b: Ballot): boolean =>
  a.round !== b.round
    ? a.round > b.round
    : a.proposer !== b.proposer
      ? a.proposer > b.proposer
      : a.incarnation > b.incarnation;

export const promises: CheckerOf = () => {
  const known = new Map<string, Known>();
  return {
    onAcceptorStep({ acceptor, request, reply, after, clock, zombie, inGroup }) {
      const { name: region } = acceptor;
      if ("counter" in reply && zombie)
        violated("D2", `a replaced instance in ${region} answered ${request.body.type} without a write`);
      if (zombie || acceptor.amnesia !== null) return;
      const before = known.get(region) ?? { promised: null, floor: 0, counter: 0 };
      const { promised, floor } = after;
      known.set(region, { promised, floor, counter: "counter" in reply ? reply.counter : before.counter });
      if (before.promised !== null && (promised === null || outranks(before.promised, promised)))
        violated("A1", `the promise in ${region} went down from round ${before.promised.round}`);
      if (floor < before.floor) violated("L6", `the floor in ${region} went down from ${before.floor} to ${floor}`);
      if (!("counter" in reply)) return;
      if (inGroup !== true && reply.counter <= before.counter)
        violated("D2", `${region} answered ${request.body.type} at counter ${reply.counter}, after ${before.counter}`);
      if (reply.type !== "protocol" || reply.body.type !== "accepted" || request.body.type !== "accept") return;
      const { ballot, slot, subject, value } = request.body;
      if (subject !== "log") return;
      if (before.promised !== null && outranks(before.promised, ballot))
        violated("A2", `${region} voted under round ${ballot.round}, below its promise ${before.promised.round}`);
      if (promised === null || outranks(ballot, promised))
        violated("A3", `${region} voted under round ${ballot.round} without promising it`);
      if (slot <= before.floor)
        violated("L6", `${region} voted on slot ${slot}, at or below its floor ${before.floor}`);
      const batch = decodeBatch(value);
      if (!("type" in batch) && batch.stamp > clock + limits.store.stampAheadMs)
        violated("T2", `${region} voted at ${clock} for the stamp ${batch.stamp}`);
    },
  };
};
