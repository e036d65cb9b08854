/**
 * The model of one decision: three symmetric acceptors, two proposers and a network, around the production `admit`,
 * `stepAcceptor`, `startAttempt` and `stepAttempt` (with `countVote`). An observer records the acceptors' durable votes
 * and answers. The invariants use these records, never the code under test, and are checked in every state.
 * Messages can be reordered, duplicated or never delivered. A proposer can give up at any time, or crash and keep only
 * its last round. An acceptor can crash and keep its durable state, or lose all data.
 */
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { ballot as ballotOf, outranks, type Ballot } from "../../../../src/paxos/ballot.ts";
import { startAttempt, stepAttempt, type Attempt } from "../../../../src/paxos/decision.ts";
import { admit } from "../../../../src/paxos/identity.ts";
import { decisionSubject, type ProtocolRequest } from "../../../../src/paxos/messages.ts";
import { testMembers, type AcceptorStorage } from "../../../support/memory-acceptor.ts";

/** The functions under test, and the two duties of the shell that a rule depends on. A mutant replaces one. */
export interface Roles {
  readonly admit: typeof admit;
  readonly stepAcceptor: typeof stepAcceptor;
  readonly startAttempt: typeof startAttempt;
  readonly stepAttempt: typeof stepAttempt;
  /** B2, P2: the next attempt's ballot. `lastRound` survives a crash; `starts` counts the proposer's starts. */
  readonly freshBallot: (proposer: string, lastRound: number, starts: number, above: Ballot | null) => Ballot;
  /** D1: what an acceptor writes is durable before its answer leaves. */
  readonly persistsFirst: (request: ProtocolRequest) => boolean;
}

export const realRoles: Roles = {
  admit,
  stepAcceptor,
  startAttempt,
  stepAttempt,
  freshBallot: (proposer, lastRound, starts, above) =>
    ballotOf(Math.max(lastRound, above?.round ?? 0) + 1, proposer, `start-${starts}`),
  persistsFirst: () => true,
};

export const unlimited = Number.POSITIVE_INFINITY;

/** How often each thing may happen in one run. Loss, reordering and crashes of acceptors are not limited. */
export interface Budgets {
  /** Ballots of the first and of the second proposer. */
  readonly ballots: readonly [number, number];
  readonly duplications: number;
  readonly proposerCrashes: number;
  /** An acceptor loses all that it stored, its identity included. */
  readonly emptiedAcceptors: number;
  /** The second proposer has no value and only reads the decision. */
  readonly secondOnlyAsks: boolean;
  /**
   * `separate`: an answer is its own message and can be late. `at-once`: an answer arrives in the same step or never.
   * `at-once` makes more ballots feasible. It loses no acceptor behaviour, because requests can still be delayed.
   */
  readonly answers: "separate" | "at-once";
  /** False: rejections are lost. A proposer may still give up, but does not learn of higher ballots. */
  readonly refusalsDelivered: boolean;
  /** Answers have no request id and reach the proposer's current attempt. */
  readonly strayAnswers: boolean;
  /** P13: for each proposer, how many of its first attempts may send their value early. */
  readonly early: readonly [number, number];
  /** M18: each acceptor may load a backup's value at any time. */
  readonly restore: boolean;
}

export const noBudgets: Budgets = {
  ballots: [1, 1],
  duplications: 0,
  proposerCrashes: 0,
  emptiedAcceptors: 0,
  secondOnlyAsks: false,
  answers: "separate",
  refusalsDelivered: true,
  strayAnswers: false,
  early: [0, 0],
  restore: false,
};

/** Messages in flight, as JSON, so that they share no objects with their senders. */
export type Flight = readonly string[];

export interface AcceptorState {
  readonly durable: AcceptorStorage;
  /** The state in memory. A crash resets it to `durable`. */
  readonly memory: AcceptorStorage;
  /** Observer: every vote that was ever durable here, as `ballot=value`. */
  readonly cast: readonly string[];
  /** Observer: the highest ballot that an answer of this acceptor promised or accepted. */
  readonly told: Ballot | null;
}

export interface ProposerState {
  readonly attempt: Attempt | null;
  readonly attempts: number;
  /** Durable. */
  readonly lastRound: number;
  readonly starts: number;
  readonly above: Ballot | null;
  readonly own: string | null;
  /** The value that the proposer considers chosen. */
  readonly believes: string | null;
  /** Observer: a value was chosen before the current attempt began. Tracked only for a proposer that reads. */
  readonly beganAfterChoice: boolean;
  /** Observer: it answered `nothing` although something had been chosen when it began. */
  readonly missedChoice: boolean;
}

export interface State {
  readonly acceptors: readonly AcceptorState[];
  /** Messages to and from each acceptor. */
  readonly flights: readonly Flight[];
  readonly proposers: readonly ProposerState[];
  /** Observer: every accept that was sent, as `ballot=value`. */
  readonly sent: readonly string[];
  /** Observer: every value that a proposer was given. */
  readonly given: readonly string[];
  /** Observer: the values chosen so far. Follows from `cast`. */
  readonly chosen: readonly string[];
  readonly left: Pick<Budgets, "duplications" | "proposerCrashes" | "emptiedAcceptors">;
}

export const subject = decisionSubject("who");
export const members = testMembers("a", "b", "c");
export const regions: readonly string[] = members.map((m) => m.region);

/** Two of three, computed independently of the code under test. */
export function chosenValues(acceptors: readonly AcceptorState[]): readonly string[] {
  const values: string[] = [];
  acceptors.forEach(({ cast }, index) => {
    for (const vote of cast) {
      if (!acceptors.some((other, at) => at > index && other.cast.includes(vote))) continue;
      const value = vote.slice(vote.indexOf("=") + 1);
      if (!values.includes(value)) values.push(value);
    }
  });
  return values.sort();
}

export const invariants = {
  "C2 agreement": (s: State) => s.chosen.length <= 1,
  validity: (s: State) => s.chosen.every((value) => s.given.includes(value)),
  "P4 one value for each ballot": (s: State) =>
    s.sent.every((a, i) => i === 0 || s.sent[i - 1]?.startsWith(a.slice(0, a.indexOf("=") + 1)) !== true),
  "A1-A3 no promise goes down": (s: State) =>
    s.acceptors.every(
      (a) =>
        a.told === null ||
        a.memory.storedIdentity === null ||
        !outranks(a.told, a.memory.subjectStates[subject]?.promised ?? null),
    ),
  "C1 a learned value is chosen": (s: State) =>
    s.proposers.every((p) => p.believes === null || s.chosen.includes(p.believes)),
  "P3 nothing is answered only before a choice": (s: State) => s.proposers.every((p) => !p.missedChoice),
} as const;

export type InvariantName = keyof typeof invariants;

const live = (s: State): readonly Attempt[] => s.proposers.flatMap((p) => (p.attempt === null ? [] : [p.attempt]));

export const earlyLandmarks = {
  "a value is chosen before its proposer has a majority's promises": (s: State) =>
    live(s).some((a) => a.proposed && a.proposer.phase === "preparing" && s.chosen.includes(a.own ?? "")),
  "an early value overtakes its prepare": (s: State) =>
    s.flights.some((flight, at) => {
      const [vote] = s.acceptors[at]?.memory.votes[subject] ?? [];
      return live(s).some(
        (a) =>
          a.proposer.phase === "preparing" &&
          vote?.ballot.round === a.ballot.round &&
          vote.ballot.proposer === a.ballot.proposer &&
          flight.some((text) => text.includes(`${JSON.stringify(a.ballot)},"from":1}`)),
      );
    }),
  "a promise is set aside after an early value": (s: State) =>
    live(s).some((a) => a.proposed && a.proposer.phase === "preparing" && a.lost.size > 0 && a.above === null),
} as const;

export const landmarks = {
  "a value is chosen": (s: State) => s.chosen.length > 0,
  "a proposer learns it": (s: State) => s.proposers.some((p) => p.believes !== null),
  "both proposers learn it": (s: State) => s.proposers.every((p) => p.believes !== null),
  "two ballots lead at once": (s: State) =>
    live(s).length === 2 && live(s).every((a) => a.proposer.phase === "leading"),
  "votes differ": (s: State) =>
    new Set(s.acceptors.flatMap((a) => a.cast.map((v) => v.slice(v.indexOf("="))))).size > 1,
  "a value is adopted": (s: State) =>
    live(s).some((a) => a.proposer.phase === "leading" && ![...a.proposer.open.values()].includes(a.own ?? "")),
} as const;
