/**
 * Chooses decisions (write-once values) by single-decree Paxos between this gateway and the acceptors (Lamport 2001,
 * section 2.2). `rounds.ts` runs one ballot for a group of decisions. This file repeats ballots until each decision has
 * a result, and yields to rival proposers in between. Upholds U1, P5 and P8.
 */
import { sameBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import { startDecisionHandover } from "../../../../src/paxos/change/driver.ts";
import type { Motion } from "../../../../src/paxos/decision-group.ts";
import type { Chosen } from "../../../../src/paxos/learner.ts";
import { decisionSubject, type Subject } from "../../../../src/paxos/messages.ts";
import { pauseAfter } from "../../../../src/support/timing/back-off.ts";
import { limits } from "../../../../src/support/limits.ts";
import { decodeProposal, type Decided } from "../../../../src/wire/decision-value.ts";
import { pause, type RequestContext } from "../../../context.ts";
import { outcomeOf } from "../../../http/responses/outcome.ts";
import { Problem, withOutcome } from "../../../http/responses/problems.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { doubtSet, followSet, rememberedSet } from "../acceptor-set/acceptors.ts";
import { affordableHandovers } from "./call-budget.ts";
import { drive, placeOf } from "../acceptor-set/driving.ts";
import { reportMissed } from "./missed.ts";
import { sendPiggyback } from "./piggyback.ts";
import { findOpenSet } from "../acceptor-set/restoring.ts";
import { Rounds, type Finding, type Listener } from "./rounds.ts";
import { refuseDeleted } from "../../namespaces/deleted.ts";

/** A chosen value, and the set of acceptors that chose it. */
export interface Learned extends Decided {
  readonly set: KnownSet;
}

/** A proposal or a read that waits for its result. */
export interface Question extends Motion {
  /** Called once: with the chosen value, with null if a read has found none, or with the failure. */
  answer(result: Learned | Error | null): void;
}

export const decisionDeadline = (context: RequestContext): number => context.now() + limits.log.decisionMs;

/** @param mayApply whether the proposal was sent. Once sent, it may be chosen at any later time (U1). */
export function noMajority(mayApply: boolean): Problem {
  const detail = `no majority of the acceptors answered within ${limits.log.decisionMs} ms`;
  return new Problem("no-quorum", detail, { outcome: outcomeOf(mayApply) });
}

/**
 * Reads at most one group of different decisions. Completes proposals that only some acceptors have accepted.
 * @returns the chosen values by id. @throws {Problem} if it is unknown whether one of the decisions has a value.
 */
export async function inquireAll(
  context: RequestContext,
  ids: readonly string[],
  until: number,
): Promise<ReadonlyMap<string, Learned>> {
  const found = new Map<string, Learned>();
  const failures: Error[] = [];
  const questions = ids.map((id): Question => ({
    subject: decisionSubject(id),
    own: null,
    answer(result) {
      if (result instanceof Error) failures.push(result);
      else if (result !== null) found.set(id, result);
    },
  }));
  await answerAll(context, questions, "lookup", until);
  if (failures[0] !== undefined) throw failures[0];
  return found;
}

/** Like `inquireAll`. @returns null if the decision has no value. */
export const inquire = async (context: RequestContext, id: string, until: number): Promise<Learned | null> =>
  (await inquireAll(context, [id], until)).get(id) ?? null;

/**
 * Answers each question as soon as its result is known. Never throws.
 * @param questions at most one group, each for another decision. @param mode `initialize` for proposals.
 */
export async function answerAll(
  context: RequestContext,
  questions: readonly Question[],
  mode: "lookup" | "initialize",
  until: number,
): Promise<void> {
  const agenda = new Agenda(questions);
  try {
    while (agenda.size > 0) {
      if (context.now() >= until) {
        doubtSet(context);
        throw noMajority(false);
      }
      const mayPiggyback = mode === "initialize" && rememberedSet(context) === null;
      const piggyback = mayPiggyback ? sendPiggyback(context, agenda.subjects, until) : null;
      const set = await findOpenSet(context, mode, until, piggyback?.identities);
      if (set === null) return agenda.end(null);
      await askSet(context, new Rounds(context, set, until, piggyback), agenda, mode, until);
    }
  } catch (error) {
    agenda.end(error instanceof Error ? error : new Error(String(error)));
  }
}

/** The questions that have no answer yet. */
class Agenda {
  readonly #open: Map<Subject, Question>;
  /** The decisions for which the question's own value was sent. */
  readonly #sent = new Set<Subject>();

  constructor(questions: readonly Question[]) {
    this.#open = new Map(questions.map((question) => [question.subject, question]));
  }

  get size(): number {
    return this.#open.size;
  }
  get motions(): readonly Motion[] {
    return [...this.#open.values()];
  }
  get subjects(): readonly Subject[] {
    return [...this.#open.keys()];
  }

  noteSent(subject: Subject, value: string): void {
    if (value === this.#open.get(subject)?.own) this.#sent.add(subject);
  }

  answer(subject: Subject, finding: Finding, set: KnownSet): void {
    const question = this.#open.get(subject);
    if (question === undefined || (finding.type === "nothing" && question.own !== null)) return;
    question.answer(finding.type === "nothing" ? null : { ...decidedBy(finding), set });
    this.#open.delete(subject);
  }

  /** Ends the proposals after the first `most` with `overloaded`. Their own requests may have calls left for them. */
  limitProposals(most: number): void {
    if (this.size <= most) return;
    const rest = [...this.#open.values()].filter(({ own }) => own !== null).slice(most);
    this.end(new Problem("overloaded", "the request has too few calls left for this proposal: send it again"), rest);
  }

  end(failure: Error | null, questions: Iterable<Question> = this.#open.values()): void {
    for (const question of questions) {
      const { subject } = question;
      question.answer(failure instanceof Problem ? withOutcome(failure, outcomeOf(this.#sent.has(subject))) : failure);
      this.#open.delete(subject);
    }
  }
}

/** Runs ballots until all questions are answered, the time is up, or another set of acceptors replaces this one. */
async function askSet(
  context: RequestContext,
  rounds: Rounds,
  agenda: Agenda,
  mode: "lookup" | "initialize",
  until: number,
): Promise<void> {
  const { set } = rounds;
  const chosen = new Map<Subject, Ballot>();
  const listener: Listener = {
    onSending: (subject, value) => agenda.noteSent(subject, value),
    onFound(subject, finding) {
      if (finding.type === "chosen") chosen.set(subject, finding.ballot);
      agenda.answer(subject, finding, set);
    },
  };
  if (mode === "lookup") await rounds.read(agenda.subjects, listener);
  if (agenda.size === 0) return;
  try {
    for (let failures = 0; agenda.size > 0 && context.now() < until;) {
      refuseDeleted(context);
      if ((await findOpenSet(context, mode, until)) !== set) return;
      const [{ inheriting }, { size }] = [set, agenda];
      const hasRival = await rounds.runBallot(agenda.motions, "learn", listener);
      if (agenda.size === 0 || set.sealed) return;
      if (set.inheriting > inheriting && (await handOver(context, set, agenda, until))) continue;
      if (hasRival) await yieldToRivals(context, rounds, agenda, listener, until);
      // A ballot that has answered some questions is no failure: large values need several replies.
      else if (agenda.size === size) await backOff(context, failures++, limits.log.backOffMaxMs, until);
    }
  } finally {
    // P5: the response leaves after a majority's votes, and the runtime may then cancel the remaining calls.
    context.afterwards(rounds.waitForCalls().then(async () => reportLacking(context, rounds, chosen)));
  }
}

/** P8: reads the votes, which unlike a new ballot interrupts nobody, until the rivals have finished or seem dead. */
async function yieldToRivals(
  context: RequestContext,
  rounds: Rounds,
  agenda: Agenda,
  listener: Listener,
  until: number,
): Promise<void> {
  const quietMs = limits.decisions.rivalMs * (1 + context.random.next());
  let endsAt = context.now() + quietMs;
  for (let reads = 0; agenda.size > 0 && !rounds.set.sealed && context.now() < Math.min(endsAt, until); reads += 1) {
    const before = rounds.promised;
    await backOff(context, reads, limits.log.openSlotWaitMs, until);
    await rounds.read(agenda.subjects, listener);
    if (before !== null && !sameBallot(before, rounds.promised)) endsAt = context.now() + quietMs;
  }
}

async function backOff(context: RequestContext, failures: number, maxMs: number, until: number): Promise<void> {
  const pauseMs = pauseAfter(failures, limits.log.backOffMinMs, maxMs) * (0.5 + context.random.next());
  await pause(context, Math.min(pauseMs, until - context.now()));
}

/** P10: reports each region that is not known to have voted for a chosen value. */
async function reportLacking(
  context: RequestContext,
  rounds: Rounds,
  chosen: ReadonlyMap<Subject, Ballot>,
): Promise<void> {
  for (const { region } of rounds.set.members) {
    const subjects = [...chosen].flatMap(([subject, under]) => (rounds.holds(region, subject, under) ? [] : [subject]));
    await reportMissed(context, rounds.set, { region, subjects, wasSilent: rounds.silent.has(region) });
  }
}

/** M15: has new acceptors copy these decisions' votes from the old ones now. @returns whether to retry at once. */
async function handOver(context: RequestContext, set: KnownSet, agenda: Agenda, until: number): Promise<boolean> {
  agenda.limitProposals(affordableHandovers(context, set));
  const handovers = agenda.subjects.map(async (subject) => {
    const result = await drive(context, startDecisionHandover(placeOf(context), set.current, subject), until);
    if (result.type === "superseded") followSet(context, result.set);
    return result.type !== "stalled";
  });
  return (await Promise.all(handovers)).includes(true);
}

export function decidedBy({ value, ballot, acceptors }: Omit<Chosen, "slot">): Decided {
  const proposal = decodeProposal(value);
  if (proposal === null) throw new Error("a chosen value that no gateway wrote");
  const { round, proposer } = ballot;
  return { proposal, ballot: { round, proposer }, acceptors: acceptors.toSorted() };
}
