/**
 * Combines the concurrent proposals of this isolate into groups (SPEC P6), at the pace of
 * `replica-client/stages/coalesce.ts`. One of the requests runs the group, and stays alive for the others. A decision
 * has one proposal in progress, and its rivals wait for that result.
 */
import type { Subject } from "../../../src/paxos/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { actingAs } from "../../http/permissions/permit.ts";
import { system } from "../../http/permissions/principal.ts";
import { Problem, withOutcome } from "../../http/responses/problems.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import { PacedCalls } from "../../replica-client/stages/lane.ts";
import { answerAll, noMajority, type Learned, type Question } from "./decide.ts";

/** A decision, and the encoded proposal for it. */
export interface Offer {
  readonly subject: Subject;
  readonly own: string;
}

/** The proposal that is in progress for a decision. */
interface Entry extends Offer {
  readonly until: number;
  /** The request that runs the entry's group. Null while the entry waits for the next group. */
  sender: RequestContext | null;
  result: Learned | Error | null;
  /** Wakes each request that waits for the result. */
  readonly wakes: (() => void)[];
}

class ProposalLane extends PacedCalls {
  readonly #entries = new Map<Subject, Entry>();
  #waiting: Entry[] = [];
  #bytes = 0;
  #waitsSince = 0;

  /** @returns the offer's own entry, or that of the rival which came first. */
  join(context: RequestContext, offer: Offer, until: number): Entry {
    const now = context.now();
    const rival = this.#entries.get(offer.subject);
    // An entry stays beyond its time only if the request that ran it was cancelled.
    if (rival !== undefined && (now < rival.until || rival.sender === null)) return rival;
    const isFull =
      this.#waiting.length >= limits.decisions.groupDecisions || this.#bytes >= limits.gateway.coalescedGroupBytes;
    if (isFull) this.send(context);
    if (this.#waiting.length === 0) this.#waitsSince = now;
    const entry = { ...offer, until, sender: null, result: null, wakes: [] };
    this.#entries.set(offer.subject, entry);
    this.#waiting.push(entry);
    this.#bytes += offer.own.length;
    this.pace.requestsArrived(now);
    return entry;
  }

  /** When a request with these entries must send the next group. */
  dueAt(now: number, entries: readonly Entry[]): number {
    if (entries.every(({ sender }) => sender !== null)) return Infinity;
    const latest = this.#waitsSince + limits.gateway.coalescingWaitMs;
    const next = Math.min(latest, this.nextCallAt(now, this.#waiting.length));
    // The first request keeps the pace. The others step in only if that request was cancelled.
    return next <= now || entries.some((entry) => entry === this.#waiting[0]) ? next : latest + 1;
  }

  send(context: RequestContext): void {
    const group = this.#waiting;
    [this.#waiting, this.#bytes] = [[], 0];
    for (const entry of group) entry.sender = context;
    const until = Math.max(...group.map((entry) => entry.until));
    const ended = this.beginCall(context.now(), until - context.now(), group.length);
    let isFirst = true;
    const questionOf = (entry: Entry): Question => ({
      subject: entry.subject,
      own: entry.own,
      answer: (result) => {
        entry.result = result ?? new Error("an attempt that proposes a value ends with one");
        if (this.#entries.get(entry.subject) === entry) this.#entries.delete(entry.subject);
        for (const wake of entry.wakes) wake();
        if (!isFirst) return;
        // The next group follows the first answer, so that it does not wait for a decision that has rivals.
        isFirst = false;
        ended(context.now(), this.#waiting.length);
        this.#waiting[0]?.wakes[0]?.();
      },
    });
    // Each proposal has passed its own permission check. The sender's token must not decide the fate of the others.
    context.afterwards(answerAll(actingAs(context, system), group.map(questionOf), "initialize", until));
  }
}

const lanes = new WeakMap<KnownSet, ProposalLane>();

function laneOf(set: KnownSet): ProposalLane {
  const lane = lanes.get(set) ?? new ProposalLane();
  lanes.set(set, lane);
  return lane;
}

/** @returns for each offer the chosen value, or a failure whose outcome is true of that offer (U1). */
export async function propose(
  context: RequestContext,
  set: KnownSet,
  offers: readonly Offer[],
  until: number,
): Promise<readonly (Learned | Error)[]> {
  const firstLane = context.coalesces ? laneOf(set) : new ProposalLane();
  let ownLane: ProposalLane | undefined;
  const results = new Map<Offer, Learned | Error>();
  const inDoubt = new Set<Offer>();
  for (let open = offers; open.length > 0 && context.now() < until; open = open.filter((one) => !results.has(one))) {
    const lane = ownLane ?? firstLane;
    const entries = open.map((offer) => lane.join(context, offer, until));
    const work = resultsOf(context, lane, entries, until);
    // The runtime logs a warning if another request resolves a promise of a request that has ended.
    context.afterwards(work);
    await work;
    open.forEach((offer, at) => {
      const entry = entries[at];
      const result = entry?.result ?? noMajority(true);
      if (!(result instanceof Problem)) return void results.set(offer, result);
      if (entry?.own === offer.own && result.options.outcome === "unknown") inDoubt.add(offer);
      // The group's sender had too few calls for this offer. So this request sends it once more, with its own calls.
      if (result.code === "overloaded" && lane === firstLane) ownLane ??= new ProposalLane();
      // An offer that has only waited for an earlier request gets its own turn in the time that it has left.
      else if (entry?.until === until) results.set(offer, result);
    });
  }
  return offers.map((offer) => {
    const result = results.get(offer) ?? noMajority(false);
    return result instanceof Problem ? withOutcome(result, inDoubt.has(offer) ? "unknown" : "not-applied") : result;
  });
}

/** Waits until each entry has its result, or the time is up. Sends the next group when that falls to this request. */
async function resultsOf(
  context: RequestContext,
  lane: ProposalLane,
  entries: readonly Entry[],
  until: number,
): Promise<void> {
  let wake = (): void => undefined;
  for (const entry of entries) entry.wakes.push(() => wake());
  // A group has the deadline of its latest proposal, which may have joined a moment after these entries.
  const endsAt = Math.min(until, Math.max(...entries.map((entry) => entry.until))) + limits.gateway.coalescingWaitMs;
  while (entries.some(({ result }) => result === null)) {
    const now = context.now();
    const dueAt = lane.dueAt(now, entries);
    if (dueAt <= now) {
      lane.send(context);
      continue;
    }
    // Another request may be cancelled. A group that this request runs ends by itself.
    const needsOthers = entries.some(({ result, sender }) => result === null && sender !== context);
    if (needsOthers && now >= endsAt) return;
    // With `new Promise` instead, a busy runtime may resume this request in the context of the group's sender.
    const { promise, resolve } = Promise.withResolvers<void>();
    wake = resolve;
    const onTimer = (): void => {
      if (dueAt < endsAt) lane.pace.timerFired(context.now() - dueAt);
      resolve();
    };
    const cancel = needsOthers ? context.after(Math.min(dueAt, endsAt) - now, onTimer) : null;
    await promise;
    cancel?.();
  }
}
