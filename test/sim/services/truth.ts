/**
 * The ground truth of which instances are healthy at each moment, taken from the scripts of instances and problems. It
 * checks answers against SPEC S11. It never reads Synod's state or limits: the numbers here come from SPEC.
 */
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import type { Problem } from "./problems.ts";
import { checkTimeoutMs, hasActiveCheck, type Setup } from "./registrations.ts";

/** An interval in which an instance is healthy. Times that have not come yet are Infinity. */
export interface Span {
  readonly setup: Setup;
  /** When Synod had acknowledged all of the instance's initial requests. */
  acknowledgedAt: number;
  until: number;
  /** When maintenance was acknowledged, if that ended the interval. */
  maintainedAt: number;
}

/** An answer that a client received. */
export interface Answer {
  readonly by: string;
  readonly addresses: ReadonlySet<string>;
  /** When the request was sent. For the current view of a client that waits for changes: now. */
  readonly requestedAt: number;
  readonly isLinearizable: boolean;
}

const slackMs = 5_000;
const takeoverMs = 40_000;
/** The maximum lag of answers that are not linearizable, and how long after a problem they may exceed it. */
const lagMs = 2_000;
const catchUpMs = 15_000;

export class Truth {
  readonly #world: World;
  readonly #problems: readonly Problem[];
  readonly #spans: Span[] = [];

  constructor(world: World, problems: readonly Problem[]) {
    this.#world = world;
    this.#problems = problems;
  }

  /** An instance is healthy from now on. */
  begin(setup: Setup): Span {
    const span = { setup, acknowledgedAt: Infinity, until: Infinity, maintainedAt: Infinity };
    this.#spans.push(span);
    return span;
  }

  /** From this time on each instance must be in all answers or in none, unless something else happens. */
  get settledAt(): number {
    const times = this.#spans.map((span) => (span.until === Infinity ? this.#listedBy(span) : this.#goneBy(span)));
    return Math.max(...times, ...this.#problems.map(({ until }) => until + catchUpMs)) + lagMs;
  }

  /** @throws {Error} naming the broken rule. */
  judge(answer: Answer): void {
    const { by, addresses, requestedAt } = answer;
    const asOf = answer.isLinearizable ? requestedAt : this.#oldestState(requestedAt);
    this.#world.count(`judged-${by}`, [...addresses].toSorted().join(" "));
    for (const span of this.#spans) {
      if (span.until !== Infinity || asOf <= this.#listedBy(span) || addresses.has(span.setup.address)) continue;
      violated("S11", `${by} misses a healthy instance at ${this.#time(requestedAt)}: ${JSON.stringify(span.setup)}`);
    }
    for (const address of addresses) this.#judgeListed(answer, address, asOf);
  }

  #judgeListed({ by, requestedAt, isLinearizable }: Answer, address: string, asOf: number): void {
    const spans = this.#spans.filter(({ setup }) => setup.address === address);
    const last = spans.at(-1);
    if (last === undefined) return violated("S8", `${by} returns ${address}, which was never in service`);
    if (last.until === Infinity) return undefined;
    const what = `${by} at ${this.#time(requestedAt)} returns ${JSON.stringify(last.setup)}`;
    const dead = `${what}, dead since ${this.#time(last.until)}`;
    if (asOf > last.maintainedAt) violated("S8", `${what}, which is in maintenance`);
    if (spans.every((span) => asOf > this.#goneBy(span))) violated("S11", dead);
    if (isLinearizable && spans.every((span) => asOf > this.#takenOverBy(span))) violated("S10", dead);
    return undefined;
  }

  /** The time of the oldest state that a replica or a waiting client may still have. */
  #oldestState(now: number): number {
    return this.#problems.reduceRight(
      (at, { from, until }) => (at >= from - lagMs && at <= until + catchUpMs ? from - lagMs : at),
      now - lagMs,
    );
  }

  #listedBy({ setup, acknowledgedAt }: Span): number {
    if (!hasActiveCheck(setup)) return acknowledgedAt;
    // A Checker whose recent polls found no new checks polls only every 8 s.
    return this.#deadline(acknowledgedAt, 8_000 + checkTimeoutMs + slackMs);
  }

  #goneBy(span: Span): number {
    const { setup, until } = span;
    if (hasActiveCheck(setup)) return this.#deadline(until, detectionMs(setup));
    const afterProblemMs = this.#mayBeHeld(span) ? 5 * setup.ttlMs + 2 * slackMs : 2 * setup.ttlMs + slackMs;
    return this.#deadline(until, setup.ttlMs + slackMs, afterProblemMs);
  }

  /** H1: another lease of its region may be missing too. Consul's instances get the region of any gateway. */
  #mayBeHeld({ setup: own }: Span): boolean {
    return this.#spans.some(
      ({ setup, until }) =>
        setup.id !== own.id &&
        until !== Infinity &&
        (setup.renews || setup.check === "ttl") &&
        (setup.region === own.region || [setup, own].some(({ api }) => api === "consul")),
    );
  }

  /** S10: while only one region has a problem, a standby finds dead instances before it ends. */
  #takenOverBy({ setup, until: diedAt }: Span): number {
    const problem = this.#problems.find(({ until }) => until > diedAt);
    if (problem === undefined || problem.sites.length > 1 || !hasActiveCheck(setup)) return Infinity;
    const at = Math.max(diedAt, problem.from + takeoverMs) + detectionMs(setup);
    return at < problem.until ? at : Infinity;
  }

  /** `ms` after `since`. If a problem comes in between, `afterProblemMs` after its end. */
  #deadline(since: number, ms: number, afterProblemMs = ms): number {
    return this.#problems.reduce(
      (at, { from, until }) => (from <= at ? Math.max(at, until + afterProblemMs) : at),
      since + ms,
    );
  }

  #time(at: number): string {
    return `${((at - this.#world.began) / 1000).toFixed(1)} s`;
  }
}

const detectionMs = ({ failuresBeforeCritical, intervalMs }: Setup): number =>
  failuresBeforeCritical * intervalMs + checkTimeoutMs + slackMs;
