/**
 * An in-memory acceptor for tests. Its storage is one immutable JSON value. A minimal executor admits a request, steps,
 * persists all changes with the counter, and replies. Requests and replies pass through JSON, because shared references
 * hide bugs.
 */
import { emptySubjectState, stepAcceptor, type AcceptorChange, type AcceptorView } from "../../src/paxos/acceptor.ts";
import { admit, stepIdentity, type StoredIdentity } from "../../src/paxos/identity.ts";
import { membersOf, setDigest, type Members } from "../../src/paxos/membership.ts";
import {
  LOG,
  type AcceptorReply,
  type AcceptorRequest,
  type Address,
  type ProtocolReply,
  type ProtocolRequest,
  type Subject,
  type Vote,
} from "../../src/paxos/messages.ts";
import { slot } from "../../src/support/brand.ts";

/** The durable state of an acceptor. */
export interface AcceptorStorage {
  readonly storedIdentity: StoredIdentity | null;
  readonly counter: number;
  readonly subjectStates: Readonly<Partial<Record<Subject, typeof emptySubjectState>>>;
  /** Lowest slot first. */
  readonly votes: Readonly<Partial<Record<Subject, readonly Vote[]>>>;
}

export const emptyStorage: AcceptorStorage = Object.freeze({
  storedIdentity: null,
  counter: 0,
  subjectStates: {},
  votes: {},
});

export const namespace = "orders";

export function enrolledStorage(members: Members, region: string, open = true): AcceptorStorage {
  const incarnation = members.find((m) => m.region === region)?.incarnation ?? "";
  const storedIdentity = { cluster: "test", namespace, region, incarnation, members, open, retired: null };
  return { ...emptyStorage, storedIdentity };
}

/** @param rows the maximum number of votes per page. The model and most tests need only one page. */
export function viewOf(storage: AcceptorStorage, rows = Number.POSITIVE_INFINITY): AcceptorView {
  return {
    subjectState: (subject) => storage.subjectStates[subject] ?? emptySubjectState,
    votes(subject, from, maxRows) {
      const all = (storage.votes[subject] ?? []).filter((vote) => vote.slot >= from);
      const page = all.slice(0, Math.min(maxRows, rows));
      return { votes: page, next: all[page.length]?.slot ?? null };
    },
  };
}

/** Applies the writes of one event atomically and increments the counter. */
export function persist(
  storage: AcceptorStorage,
  storedIdentity: StoredIdentity | null,
  changes: readonly AcceptorChange[],
): AcceptorStorage {
  const before = { ...storage, counter: storage.counter + 1, storedIdentity: storedIdentity ?? storage.storedIdentity };
  return changes.reduce(carryOut, before);
}

function carryOut(storage: AcceptorStorage, change: AcceptorChange): AcceptorStorage {
  if (change.type === "discarded") return { ...storage, votes: {} };
  const subject = change.type === "trimmed" ? LOG : change.subject;
  const subjectState = storage.subjectStates[subject] ?? emptySubjectState;
  const votes = storage.votes[subject] ?? [];
  const write = (next: typeof subjectState, kept = votes): AcceptorStorage => ({
    ...storage,
    subjectStates: { ...storage.subjectStates, [subject]: next },
    votes: { ...storage.votes, [subject]: kept },
  });
  switch (change.type) {
    case "promised":
      return write({ ...subjectState, promised: change.ballot });
    case "voted": {
      const kept = [...votes.filter((v) => v.slot !== change.vote.slot), change.vote];
      return write(
        { ...subjectState, highest: slot(Math.max(subjectState.highest, change.vote.slot)) },
        kept.toSorted((a, b) => a.slot - b.slot),
      );
    }
    case "trimmed":
      return write(
        { ...subjectState, floor: change.floor },
        votes.filter((v) => v.slot > change.floor),
      );
  }
}

const throughJson = <T>(message: T): T => JSON.parse(JSON.stringify(message)) as T;

export class MemoryAcceptor {
  readonly region: string;
  clock = 0;
  /** Votes in one page, to test paging with few votes. */
  pageRows = Number.POSITIVE_INFINITY;
  storage: AcceptorStorage;
  /** The next incarnation to mint. */
  fresh: string;

  constructor(region: string, storage: AcceptorStorage = emptyStorage) {
    this.region = region;
    this.storage = storage;
    this.fresh = `${region}-0000000001`;
  }

  receive(sent: AcceptorRequest): AcceptorReply {
    return throughJson(this.#step(throughJson(sent)));
  }

  #step(request: AcceptorRequest): AcceptorReply {
    const { storedIdentity, counter } = this.storage;
    if (request.type === "founding") {
      const where = { namespace: request.namespace, region: request.region };
      const outcome = stepIdentity(storedIdentity, where, request.body, this.fresh);
      if (outcome.persist !== null) this.storage = persist(this.storage, outcome.persist, []);
      return { type: "identity", identity: outcome.identity };
    }
    if (request.type !== "protocol") throw new Error("this acceptor knows neither changes nor groups");
    const admission = admit(storedIdentity, counter, request.address);
    if (!admission.admitted) {
      if (admission.persist !== null) this.storage = persist(this.storage, admission.persist, []);
      return admission.reply;
    }
    const outcome = stepAcceptor(viewOf(this.storage, this.pageRows), request.body, this.clock);
    this.storage = persist(this.storage, admission.persist, outcome.persist);
    return { type: "protocol", counter: this.storage.counter, body: outcome.reply };
  }

  /** Sends `body` with the address for `members`. @throws {Error} if the acceptor does not admit it. */
  ask(members: Members, body: ProtocolRequest): ProtocolReply {
    const reply = this.receive({ type: "protocol", address: addressOf(members, this.region), body });
    if (reply.type !== "protocol") throw new Error(`not admitted: ${JSON.stringify(reply)}`);
    return reply.body;
  }
}

export function addressOf(members: Members, region: string, seen = 0): Address {
  const incarnation = members.find((m) => m.region === region)?.incarnation ?? "";
  return { namespace, region, set: setDigest(members), incarnation, seen };
}

/** An initialized set of members with one acceptor per region. */
export function testMembers(...regions: readonly string[]): Members {
  return membersOf(regions.map((region) => ({ region, incarnation: `${region}-0000000001` })));
}

export function enrolledAcceptors(members: Members): readonly MemoryAcceptor[] {
  return members.map(({ region }) => new MemoryAcceptor(region, enrolledStorage(members, region)));
}
