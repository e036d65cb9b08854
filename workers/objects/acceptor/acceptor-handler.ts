/**
 * Handles one message to an acceptor, the voter of Paxos. The rules are pure functions in `src/paxos`. This file gives
 * them the stored state, stores their changes, and builds the reply. It never awaits between reading and writing, because
 * another message could then change the state (SPEC D3).
 *
 * | Message    | Purpose                                                                                   |
 * | ---------- | ----------------------------------------------------------------------------------------- |
 * | `founding` | asks which set of acceptors this one belongs to, or creates a namespace's first set       |
 * | `change`   | one step in replacing that set by another                                                 |
 * | `protocol` | one message of Paxos, about the log or about one decision (a value that is chosen once)   |
 * | `group`    | messages of Paxos about several decisions, or a report that a region has missed decisions |
 */
import { shouldDecline, stepAcceptor, withVote } from "../../../src/paxos/acceptor.ts";
import { abandonedPlan, stepChange, stillInheriting } from "../../../src/paxos/change/acceptor.ts";
import { BEFORE_DECISIONS, isComplete, nothingMissing } from "../../../src/paxos/change/pages.ts";
import { stepGroupAcceptor } from "../../../src/paxos/group-acceptor.ts";
import { admit, reportedIdentity, stepIdentity } from "../../../src/paxos/identity.ts";
import type { AcceptorReply, AcceptorRequest, GroupRequest, ProtocolRequest } from "../../../src/paxos/messages.ts";
import { unpackPrepares } from "../../../src/paxos/piggyback.ts";
import type { AcceptorStorage } from "./storage/acceptor-storage.ts";

export interface AcceptorEvent {
  readonly storage: AcceptorStorage;
  /** The platform's id of this object. */
  readonly object: string;
  /** This machine's clock in ms. */
  readonly now: number;
  /** 128 random bits. An acceptor that is being initialized takes them as its incarnation: the id of this storage. */
  readonly fresh: string;
}

type RequestOf<Type> = Extract<AcceptorRequest, { type: Type }>;

/** A reply of an acceptor that has accepted the call. Only such a reply has the acceptor's count of its writes. */
type Answer = Extract<AcceptorReply, { counter: number }>;

export function handleAcceptorMessage(event: AcceptorEvent, request: AcceptorRequest): AcceptorReply {
  const { storage, object, now } = event;
  refuseCopies(storage, object);
  if (request.type === "founding") return handleFounding(event, request);
  if (request.type === "change") return handleChange(event, request);

  // The address says which acceptor the sender expects. One that has lost votes differs from it, and must not vote.
  const admission = admit(storage.storedIdentity, storage.counter, request.address);
  if (admission.persist !== null) storage.enrol(admission.persist, object);
  if (!admission.admitted) return admission.reply;

  if (!storage.backlog.hasTables) startComparison(storage);
  return request.type === "group" ? handleGroup(storage, request.body, now) : handleSingle(storage, request.body, now);
}

function handleFounding(event: AcceptorEvent, request: RequestOf<"founding">): AcceptorReply {
  const { storage, object, now, fresh } = event;
  const { namespace, region, body } = request;
  const outcome = stepIdentity(storage.storedIdentity, { namespace, region }, body, fresh);
  const created = storage.storedIdentity === null ? { createdAt: now } : {};
  if (outcome.persist !== null) storage.enrol({ ...outcome.persist, ...created }, object);

  // A new gateway saves a round trip by sending its first prepares in this message. The reply then answers both (F14).
  const prepares = unpackPrepares(request, outcome.identity);
  const promises = prepares && handleAcceptorMessage(event, prepares);
  if (promises?.type === "group") return { ...promises, identity: outcome.identity };
  return { type: "identity", identity: outcome.identity };
}

function handleChange({ storage, object, now }: AcceptorEvent, request: RequestOf<"change">): AcceptorReply {
  const { namespace, region, body } = request;
  const { identity, persist, reply } = stepChange(storage, storage.storedIdentity, { namespace, region }, body, now);
  // An object without an identity is no acceptor, and stores nothing.
  if (identity === null) return reply;

  if (identity !== storage.storedIdentity) storage.enrol(identity, object);
  storage.save(persist);
  return reply;
}

function handleSingle(storage: AcceptorStorage, request: ProtocolRequest, now: number): AcceptorReply {
  // A new acceptor refuses until it has copied ("inherited") the previous set's votes on this subject.
  const refusal = stillInheriting(storage, storage.storedIdentity, request.subject);
  if (refusal !== null) return refusal;

  const outcome = stepAcceptor(storage, request, now);
  if (shouldDecline([request], outcome.persist)) return { type: "declined" };

  const body = withVote(storage, request.subject, outcome.reply);
  return withAbandoned(storage, { type: "protocol", counter: storage.save(outcome.persist), body }, now);
}

function handleGroup(storage: AcceptorStorage, request: GroupRequest, now: number): AcceptorReply {
  // Another region has missed these decisions. The report joins the backlog, which `backlog-worker.ts` works off.
  if (request.type === "missed") {
    const counter = storage.save([]);
    storage.backlog.add(request, counter);
    return withAbandoned(storage, { type: "group", counter, replies: [] }, now);
  }

  storage.readDecisions(request.steps.map(({ subject }) => subject));
  const { persist, replies, isDamaged } = stepGroupAcceptor(storage, storage.storedIdentity, request.steps, now);
  if (isDamaged) storage.recordDamage();
  if (shouldDecline(request.steps, persist)) return { type: "declined" };

  const damage = isDamaged && { isDamaged };
  return withAbandoned(storage, { type: "group", counter: storage.save(persist), replies, ...damage }, now);
}

/**
 * Early releases kept no backlog, so after an upgrade nobody knows which decisions a region has missed. If this acceptor
 * has any decision, its new backlog therefore begins with a comparison with each other region (P10).
 */
function startComparison(storage: AcceptorStorage): void {
  const own = storage.storedIdentity;
  const others = (own?.members ?? []).map(({ region }) => region).filter((region) => region !== own?.region);
  const { rows } = storage.decisions(BEFORE_DECISIONS, { prefix: BEFORE_DECISIONS, rows: 1 });
  storage.backlog.create(rows.length > 0 ? others : []);
}

/** A gateway may have died while it replaced the acceptors. The reply then says so, and its receiver takes over (M26). */
function withAbandoned(storage: AcceptorStorage, reply: Answer, now: number): Answer {
  const abandoned = abandonedPlan(storage, storage.storedIdentity, now);
  return abandoned === null ? reply : { ...reply, abandoned };
}

/** F5: rows written by another object are a copy. The copy must never vote, because the original may still vote. */
function refuseCopies(storage: AcceptorStorage, object: string): void {
  const { storedIdentity } = storage;
  if (storedIdentity === null || storedIdentity.retired !== null || storage.object === object) return;
  storage.enrol({ ...storedIdentity, retired: "these rows were copied from another object" }, object);
}

/** The acceptor's status for operators. The protocol never relies on it, so it is answered without a write. */
export function acceptorStatusOf(storage: AcceptorStorage, region: string, dataCentre: string) {
  const { promised, floor, highest } = storage.subjectState("log");
  const identity = reportedIdentity(storage.storedIdentity);
  return {
    type: "acceptor-status",
    region,
    dataCentre,
    identity,
    inheriting: !isComplete(storage.storedIdentity?.missing ?? nothingMissing),
    createdAt: storage.storedIdentity?.createdAt,
    behind: storage.backlog.behind(),
    isDamaged: storage.isDamaged,
    decisionsMark: storage.decisionsMark,
    counter: storage.counter,
    promised,
    floor,
    highest,
  } as const;
}
