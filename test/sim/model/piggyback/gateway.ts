/**
 * A new gateway in the model of piggybacked prepares: the real search for the set and the real attempt at one decision,
 * joined as `workers/features/decisions` joins them. Its queries, values and `open` messages may arrive at any later
 * time. Its other calls are answered at once or never, and a refusal equals a lost reply.
 */
import { ballot, type Ballot } from "../../../../src/paxos/ballot.ts";
import { startAttempt, stepAttempt, type Attempt } from "../../../../src/paxos/decision.ts";
import { startInitialization, stepInitialization } from "../../../../src/paxos/initialization.ts";
import type { Initialization, InitializationStep } from "../../../../src/paxos/initialization.ts";
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import type { AcceptorReply, AcceptorRequest, ProtocolRequest } from "../../../../src/paxos/messages.ts";
import { countsInSet, identityIn, mayContinueBallot } from "../../../../src/paxos/piggyback.ts";
import { assert } from "../../../../src/support/assert.ts";
import { addressOf, namespace } from "../../../support/memory-acceptor.ts";
import { theDecision } from "../change/acceptors.ts";

export interface Call {
  /** 0 for the region's original acceptor, 1 for that of the next set. */
  readonly epoch: number;
  readonly region: string;
  readonly request: AcceptorRequest;
}

export interface Answer {
  readonly reply: AcceptorReply;
  /** The digest of the set that the acceptor has stored. Only the checks read it. */
  readonly storedSet: string | null;
}

type Phase =
  | { readonly type: "identifying" }
  | { readonly type: "founding"; readonly search: Initialization }
  | { readonly type: "preparing"; readonly set: AcceptorSet; readonly attempt: Attempt }
  | { readonly type: "ended" };

export interface Gateway {
  /** Also its value, and the proposer of its ballots. */
  readonly name: string;
  readonly regions: readonly string[];
  /** False for a rival that runs the two plain phases after its search. That keeps the model small. */
  readonly piggybacks: boolean;
  readonly phase: Phase;
  /** By region: the answers to its queries that the gateway may still use. */
  readonly answers: Readonly<Record<string, Answer>>;
  /** The calls whose replies the gateway needs. */
  readonly awaited: readonly Call[];
  /** The calls whose replies the model ignores. Each may arrive any number of times. */
  readonly sent: readonly Call[];
}

export const newGateway = (name: string, regions: readonly string[], piggybacks: boolean): Gateway => ({
  name,
  regions,
  piggybacks,
  phase: { type: "identifying" },
  answers: {},
  awaited: [],
  sent: [],
});

const piggybackedBallot = ({ name }: Gateway): Ballot => ballot(1, name, "piggybacked");

/** The first queries of the identities that may still arrive. */
export function listQueries(gateway: Gateway): readonly Call[] {
  const { regions, answers, piggybacks } = gateway;
  const prepares = { regions, ballot: piggybackedBallot(gateway), subjects: [theDecision] };
  const query = { type: "founding", namespace, body: { type: "identify" }, ...(piggybacks && { prepares }) } as const;
  const waiting = regions.filter((region) => !(region in answers));
  return waiting.map((region) => ({ epoch: 0, region, request: { ...query, region } }));
}

/** Keeps the answer to a query for the search, or counts its promise if the search has ended. */
export function receiveIdentity(gateway: Gateway, { region }: Call, answer: Answer): Gateway {
  if (gateway.phase.type === "identifying") return { ...gateway, answers: { ...gateway.answers, [region]: answer } };
  return counts(gateway.phase, answer) ? countPromise(gateway, region, answer) : gateway;
}

/** What the gateway can do with the answers that it has kept, without a further call. */
export function* useAnswers(gateway: Gateway): Iterable<readonly [event: string, Gateway]> {
  const { name, regions, phase, answers } = gateway;
  if (phase.type === "identifying") {
    yield* searchInEveryOrder(gateway, startInitialization("initialize", "c", regions).state, `${name} hears`);
    return;
  }
  for (const [region, answer] of Object.entries(answers))
    yield [`${name} counts the piggybacked promise of ${region}`, countPromise(gateway, region, answer)];
}

/** Each region's answer is the next one to arrive, or its call is the next one to time out. */
function* searchInEveryOrder(gateway: Gateway, search: Initialization, event: string): Iterable<[string, Gateway]> {
  for (const region of search.regions.filter((one) => !search.answers.has(one))) {
    for (const identity of new Set([null, identityIn(gateway.answers[region]?.reply ?? null)])) {
      const step = stepInitialization(search, region, identity);
      const heard = `${event} ${region}:${identity?.type ?? "nothing"}`;
      if (step.result === null && step.send.length === 0) yield* searchInEveryOrder(gateway, step.state, heard);
      else if (step.result?.type !== "unreachable") yield [heard, followSearch(gateway, step)];
    }
  }
}

const counts = (phase: Phase, { reply }: Answer): boolean =>
  phase.type === "preparing" && mayContinueBallot(phase.set) && countsInSet(phase.set, reply);

const keeping = ({ answers }: Gateway, isKept: (region: string, answer: Answer) => boolean): Gateway["answers"] =>
  Object.fromEntries(Object.entries(answers).filter(([region, answer]) => isKept(region, answer)));

/** Handles the answer to one of the `awaited` calls. */
export function receiveAnswer(gateway: Gateway, { region }: Call, answer: Answer): Gateway {
  const { phase } = gateway;
  if (phase.type !== "founding") return countPromise(gateway, region, answer);
  const awaited = gateway.awaited.filter((call) => call.region !== region);
  return followSearch({ ...gateway, awaited }, stepInitialization(phase.search, region, identityIn(answer.reply)));
}

function followSearch(gateway: Gateway, { state, send, result }: InitializationStep): Gateway {
  const calls = send.map(({ to: region, body }): Call => {
    return { epoch: 0, region, request: { type: "founding", namespace, region, body } };
  });
  const unanswered = calls.length > 0 ? calls : gateway.awaited;
  if (result === null)
    return { ...gateway, phase: { type: "founding", search: state }, answers: {}, awaited: unanswered };
  const hasPromise = Object.values(gateway.answers).some((answer) => answer.reply.type === "group");
  assert(result.type !== "wrong-regions" || !hasPromise, "F14 a gateway that refuses the set gets no promise");
  if (result.type !== "initialized") return end(gateway);
  const { set } = result;
  const own = mayContinueBallot(set) ? piggybackedBallot(gateway) : ballot(1, gateway.name, "new");
  const first = startAttempt(theDecision, set.members, own, gateway.name, gateway.piggybacks);
  const phase = { type: "preparing", set, attempt: first.state } as const;
  const answers = keeping(gateway, (_, answer) => counts(phase, answer));
  const awaited = first.send.flatMap(({ to, body }) => (to in answers ? [] : [callInSet(set, to, body)]));
  return { ...gateway, phase, answers, awaited, sent: calls };
}

function countPromise(gateway: Gateway, region: string, { reply, storedSet }: Answer): Gateway {
  const { phase } = gateway;
  const body = reply.type === "group" ? reply.replies[0] : reply.type === "protocol" ? reply.body : null;
  if (phase.type !== "preparing" || body?.type !== "promise") return gateway;
  const { set } = phase;
  assert(storedSet === setDigest(set.members), "F4 a promise counts only in its own set");
  const step = stepAttempt(phase.attempt, region, body);
  const sent = [...gateway.sent, ...step.send.map(({ to, body: request }) => callInSet(set, to, request))];
  if (step.state.proposer.phase !== "preparing") return end({ ...gateway, sent });
  const awaited = gateway.awaited.filter((call) => call.region !== region);
  const answers = keeping(gateway, (other) => other !== region);
  return { ...gateway, phase: { ...phase, attempt: step.state }, answers, awaited, sent };
}

/** The model sees the votes itself, so a gateway has nothing left to learn once its accepts have left. */
const end = (gateway: Gateway): Gateway => ({ ...gateway, phase: { type: "ended" }, answers: {}, awaited: [] });

function callInSet({ epoch, members }: AcceptorSet, region: string, body: ProtocolRequest): Call {
  return { epoch, region, request: { type: "protocol", address: addressOf(members, region), body } };
}
