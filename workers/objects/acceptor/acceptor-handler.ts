/**
 * Handles one message to an acceptor, the voter of Paxos: checks the acceptor's identity, runs the pure voting logic,
 * stores the result, and answers. It never awaits between reading and writing (D3). Contains no protocol logic.
 */
import { shouldDecline, stepAcceptor, withVote } from "../../../src/paxos/acceptor.ts";
import { abandonedPlan, stepChange, stillInheriting } from "../../../src/paxos/change/acceptor.ts";
import { BEFORE_DECISIONS, isComplete, nothingMissing } from "../../../src/paxos/change/pages.ts";
import { stepGroupAcceptor } from "../../../src/paxos/group-acceptor.ts";
import { admit, reportedIdentity, stepIdentity } from "../../../src/paxos/identity.ts";
import type { AcceptorReply, AcceptorRequest, GroupRequest } from "../../../src/paxos/messages.ts";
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

export function handleAcceptorMessage(event: AcceptorEvent, request: AcceptorRequest): AcceptorReply {
  const { storage, object, now, fresh } = event;
  refuseCopies(storage, object);
  if (request.type === "founding") {
    const { namespace, region, body } = request;
    const outcome = stepIdentity(storage.storedIdentity, { namespace, region }, body, fresh);
    const created = storage.storedIdentity === null ? { createdAt: now } : {};
    if (outcome.persist !== null) storage.enrol({ ...outcome.persist, ...created }, object);
    const prepares = unpackPrepares(request, outcome.identity);
    const promises = prepares && handleAcceptorMessage(event, prepares);
    if (promises?.type === "group") return { ...promises, identity: outcome.identity };
    return { type: "identity", identity: outcome.identity };
  }
  if (request.type === "change") {
    const { namespace, region, body } = request;
    const { identity, persist, reply } = stepChange(storage, storage.storedIdentity, { namespace, region }, body, now);
    if (identity === null) return reply;
    if (identity !== storage.storedIdentity) storage.enrol(identity, object);
    storage.save(persist);
    return reply;
  }
  const admission = admit(storage.storedIdentity, storage.counter, request.address);
  if (admission.persist !== null) storage.enrol(admission.persist, object);
  if (!admission.admitted) return admission.reply;
  if (!storage.backlog.hasTables) startComparison(storage);
  if (request.type === "group") return handleGroup(storage, request.body, now);
  const inheriting = stillInheriting(storage, storage.storedIdentity, request.body.subject);
  if (inheriting !== null) return inheriting;
  const outcome = stepAcceptor(storage, request.body, now);
  if (shouldDecline([request.body], outcome.persist)) return { type: "declined" };
  const body = withVote(storage, request.body.subject, outcome.reply);
  return withAbandoned(storage, { type: "protocol", counter: storage.save(outcome.persist), body }, now);
}

type Answer = Extract<AcceptorReply, { counter: number }>;

function handleGroup(storage: AcceptorStorage, request: GroupRequest, now: number): AcceptorReply {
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

/** P10: an acceptor that is stored without a record of missed decisions compares all of them, at its first use. */
function startComparison(storage: AcceptorStorage): void {
  const own = storage.storedIdentity;
  const others = (own?.members ?? []).map(({ region }) => region).filter((region) => region !== own?.region);
  const { rows } = storage.decisions(BEFORE_DECISIONS, { prefix: BEFORE_DECISIONS, rows: 1 });
  storage.backlog.create(rows.length > 0 ? others : []);
}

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
