/** The acceptors of the model of groups: the real step functions, with a record of every vote that was ever stored. */
import assert from "node:assert/strict";
import { ballot } from "../../../../src/paxos/ballot.ts";
import type { DecisionRow } from "../../../../src/paxos/change/messages.ts";
import { mergePages } from "../../../../src/paxos/change/pages.ts";
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import type { ProtocolReply, ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { slot } from "../../../../src/support/brand.ts";
import { decodeAcceptorReply, decodeAcceptorRequest } from "../../../../src/wire/acceptor-codec.ts";
import { encodeAcceptorReply, encodeAcceptorRequest } from "../../../../src/wire/acceptor-codec.ts";
import { bodyOf } from "../../../support/acceptor-objects.ts";
import { lower } from "../../../support/lower-limits.ts";
import { addressOf, namespace, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import { protocolRequest, receive } from "../change/acceptors.ts";

export interface Cast {
  readonly subject: Subject;
  readonly round: number;
  readonly value: string;
}

export interface Acceptor {
  readonly storage: AcceptorStorage;
  /** By a text that names the vote. Inherited votes are not among them. */
  readonly cast: Readonly<Record<string, Cast>>;
}

export type Replies = readonly (ProtocolReply | null)[];

/** `cut`: the reply is full after its first vote. `single`: each step comes alone. */
export type Delivery = "group" | "cut" | "single";

export const ballotOf = (round: number) => ballot(round, "p", "p");

function oneByOne(
  set: AcceptorSet,
  before: AcceptorStorage,
  steps: readonly ProtocolRequest[],
): readonly [AcceptorStorage, Replies] {
  let storage = before;
  const replies = steps.map((step) => {
    const [after, reply] = receive(storage, protocolRequest(set, step));
    storage = after;
    return reply.type === "protocol" ? reply.body : null;
  });
  return [storage, replies];
}

function together(
  set: AcceptorSet,
  before: AcceptorStorage,
  steps: readonly ProtocolRequest[],
  isCut: boolean,
): readonly [AcceptorStorage, Replies] {
  const restore = lower(isCut ? { groupReplyBytes: 1 } : {});
  // Both messages travel in runs (W4).
  const request = { type: "group", address: addressOf(set.members, "a"), body: { type: "steps", steps } } as const;
  const [storage, sent] = receive(before, bodyOf(decodeAcceptorRequest(encodeAcceptorRequest(request))));
  const reply = bodyOf(decodeAcceptorReply(encodeAcceptorReply(sent)));
  restore();
  assert(reply.type === "group");
  const [alone, replies] = oneByOne(set, before, steps.slice(0, reply.replies.length));
  const withoutVote = (one: ProtocolReply | null) => (one?.type === "outranked" ? { ...one, vote: null } : one);
  assert.deepEqual(
    [storage, reply.replies.map(withoutVote)],
    [alone, replies.map(withoutVote)],
    "P6 each step is handled as if it came alone",
  );
  return [storage, reply.replies];
}

export function deliver(
  set: AcceptorSet,
  to: Acceptor,
  steps: readonly ProtocolRequest[],
  how: Delivery,
): readonly [Acceptor, Replies] {
  const [storage, replies] =
    how === "single" ? oneByOne(set, to.storage, steps) : together(set, to.storage, steps, how === "cut");
  const cast = { ...to.cast };
  for (const { subject } of steps) {
    const vote = storage.votes[subject]?.[0];
    if (vote === undefined || vote.inherited === true) continue;
    cast[`${subject} ${vote.ballot.round} ${vote.value}`] = { subject, round: vote.ballot.round, value: vote.value };
  }
  return [{ storage, cast }, replies];
}

/** M15: hands over one decision. @param from the last votes of each acceptor in a majority of the sealed set. */
export function inherit(
  set: AcceptorSet,
  heir: Acceptor,
  subject: Subject,
  from: readonly (readonly Cast[])[],
): Acceptor {
  const rowOf = (votes: readonly Cast[]): DecisionRow => {
    const last = votes.find((vote) => vote.subject === subject);
    const vote = last === undefined ? null : { slot: slot(1), ballot: ballotOf(last.round), value: last.value };
    return { subject, promised: ballotOf(sealedRound), vote };
  };
  const page = mergePages(
    set,
    from.map((votes) => ({ kind: "decision", row: rowOf(votes) })),
  );
  const body = { type: "inherit", set: setDigest(set.members), page } as const;
  return { ...heir, storage: receive(heir.storage, { type: "change", namespace, region: "a", body })[0] };
}

/** The round that the acceptors of a sealed set have promised. The model's proposers use higher ones. */
export const sealedRound = 2;
