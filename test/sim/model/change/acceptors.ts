/**
 * The acceptors of the model of changing sets: the real step functions over one register, with every reply that an
 * acceptor has given. Equal states get one number, and each step is computed once.
 */
import { slot } from "../../../../src/support/brand.ts";
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { stepChange, stillInheriting, type ChangeView } from "../../../../src/paxos/change/acceptor.ts";
import { stepGroupAcceptor } from "../../../../src/paxos/group-acceptor.ts";
import { admit, stepIdentity } from "../../../../src/paxos/identity.ts";
import { firstSet, membersOf, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { decisionSubject } from "../../../../src/paxos/messages.ts";
import type { AcceptorReply, AcceptorRequest, ProtocolRequest } from "../../../../src/paxos/messages.ts";
import {
  addressOf,
  emptyStorage,
  enrolledStorage,
  namespace,
  persist,
  viewOf,
} from "../../../support/memory-acceptor.ts";
import type { AcceptorStorage } from "../../../support/memory-acceptor.ts";

export const regions = ["a", "b", "c"] as const;
/** Acceptors of a set are interchangeable, so each is computed as that of this region. */
const where = { namespace, region: "a" } as const;
export const theDecision = decisionSubject("d");

const membersAt = (epoch: number) => membersOf(regions.map((region) => ({ region, incarnation: `${region}${epoch}` })));
const successorOf = (set: AcceptorSet): AcceptorSet => ({
  ...set,
  epoch: set.epoch + 1,
  plan: `plan${set.epoch + 1}`,
  members: membersAt(set.epoch + 1),
  previous: { plan: set.plan, members: set.members },
});
const first = firstSet(membersAt(0));
export const sets = [first, successorOf(first), successorOf(successorOf(first))] as const;

function changeViewOf(storage: AcceptorStorage): ChangeView {
  const view = viewOf(storage);
  const { promised } = view.subjectState(theDecision);
  const [vote = null] = view.votes(theDecision, slot(1), 1, 1).votes;
  const rows = promised === null ? [] : [{ subject: theDecision, promised, vote }];
  const holdsVotes = (): boolean => Object.keys(storage.votes).length > 0;
  return { ...view, decisions: (after) => ({ kind: "decisions", after, upTo: null, rows }), holdsVotes };
}

/**
 * The steps of `acceptor-handler.ts`. The counter stays 0, because no acceptor is restored here.
 * @param fresh the incarnation that an empty object draws.
 */
export function receive(
  storage: AcceptorStorage,
  request: AcceptorRequest,
  fresh = "",
): readonly [AcceptorStorage, AcceptorReply] {
  const { storedIdentity } = storage;
  const view = changeViewOf(storage);
  if (request.type === "founding") {
    const step = stepIdentity(storedIdentity, { namespace, region: request.region }, request.body, fresh);
    return [
      { ...storage, storedIdentity: step.persist ?? storedIdentity },
      { type: "identity", identity: step.identity },
    ];
  }
  if (request.type === "change") {
    const { identity, persist: changes, reply } = stepChange(view, storedIdentity, where, request.body, 0);
    return [{ ...persist(storage, identity, changes), counter: 0 }, reply];
  }
  const admission = admit(storedIdentity, 0, request.address);
  if (!admission.admitted) return [storage, admission.reply];
  if (request.type === "group") {
    const group = stepGroupAcceptor(view, storedIdentity, request.body.type === "steps" ? request.body.steps : [], 0);
    return [
      { ...persist(storage, null, group.persist), counter: 0 },
      { type: "group", counter: 0, replies: group.replies },
    ];
  }
  const inheriting = stillInheriting(view, storedIdentity, request.body.subject);
  if (inheriting !== null) return [storage, inheriting];
  const { persist: changes, reply: body } = stepAcceptor(view, request.body, 0);
  return [
    { ...persist(storage, null, changes), counter: 0 },
    { type: "protocol", counter: 0, body },
  ];
}

export const protocolRequest = (set: AcceptorSet, body: ProtocolRequest): AcceptorRequest => ({
  type: "protocol",
  address: addressOf(set.members, where.region),
  body,
});

export function initialStorage(set: AcceptorSet): AcceptorStorage {
  if (set.epoch === 0) return enrolledStorage(set.members, where.region);
  const minted = stepIdentity(null, where, { type: "mint", cluster: "c", regions }, `a${set.epoch}`).persist;
  return receive(
    { ...emptyStorage, storedIdentity: minted },
    { type: "change", ...where, body: { type: "join", set } },
  )[0];
}

export function cached<Value>(cache: Map<string, Value>, key: string, compute: () => Value): Value {
  const value = cache.get(key) ?? compute();
  cache.set(key, value);
  return value;
}

/** Gives equal values one number. */
export class Numbered<Value> {
  readonly #numbers = new Map<string, number>();
  readonly #values: Value[] = [];

  numberOf(value: Value): number {
    const text = JSON.stringify(value, sortedFields);
    const number = this.#numbers.get(text) ?? this.#values.push(value) - 1;
    this.#numbers.set(text, number);
    return number;
  }

  at(number: number): Value {
    const value = this.#values[number];
    if (value === undefined) throw new Error(`no value ${number}`);
    return value;
  }
}

const sortedFields = (_: string, value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.fromEntries(entriesOf(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value;

const entriesOf = (value: object): readonly (readonly [string, unknown])[] =>
  value instanceof Map || value instanceof Set ? [...(value as Map<string, unknown>).entries()] : Object.entries(value);
