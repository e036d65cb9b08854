/**
 * The scenarios: those of chrony's 70 clknetsim tests that concern the estimator, and Synod's own. They use chrony's
 * limits where a tick of 1 ms allows. `why` gives the origin of each limit.
 */
import type { Random } from "../../../src/support/random.ts";
import type { TimeSettings } from "../../../src/time/settings.ts";
import { exponential, type BaseSpec } from "./clocks.ts";
import { second, type Result, type Fault, type Limits, type Scenario, type SourceSpec } from "./scenario.ts";

const start = Date.UTC(2026, 10, 23, 12);
const hour = 3600 * second;

/** chrony's default network: a delay of 100 us, and as much jitter. */
const defaultDelay = (random: Random): number => 0.1 + exponential(random, 0.1);
const way =
  (least: number, jitter: number) =>
  (random: Random): number =>
    least + exponential(random, jitter);

const defaultSource = (name: string): SourceSpec => ({
  name,
  out: defaultDelay,
  back: defaultDelay,
  error: () => 0,
  rootDispersionMs: 0,
  tickMs: 1,
  frozen: true,
  answers: () => true,
  leap: () => 0,
  minIntervalMs: 0,
  refuses: () => null,
});

const names = ["weur", "enam", "apac", "wnam", "oc"];

/** Builds the sources of several regions, with shared or individual settings. */
export const sources = (
  count: number,
  change: (position: number) => Partial<SourceSpec> = () => ({}),
): readonly SourceSpec[] =>
  names.slice(0, count).map((name, position) => ({ ...defaultSource(name), ...change(position) }));

interface Part {
  readonly seconds?: number;
  readonly startUnixMs?: number;
  readonly sources?: readonly SourceSpec[];
  readonly base?: Partial<BaseSpec>;
  readonly settings?: Partial<TimeSettings>;
  readonly civil?: (elapsedMs: number) => number;
  readonly wall?: (elapsedMs: number) => number;
  readonly ntpStamps?: boolean;
  readonly limits?: Limits | null;
  readonly excused?: (elapsedMs: number) => boolean;
  readonly recedes?: (elapsedMs: number) => boolean;
  readonly judge?: (result: Result) => readonly Fault[];
}

/** The RMS limit adds chrony's 0.3 ms and a tick's 1 / sqrt(12) ms in quadrature. 1 ms and 10 ppm are chrony's. */
const defaultLimits: Limits = { syncS: 210, maxMs: 1, rmsMs: 0.4, frequencyPpm: 10 };

export function scenario(name: string, why: string, part: Part): Scenario {
  return {
    name,
    why,
    seconds: part.seconds ?? 10_000,
    seed: 1,
    startUnixMs: part.startUnixMs ?? start,
    sources: part.sources ?? sources(3),
    base: { tickMs: 0.001, ppm: 100, wander: 1e-9, sleeps: [], jumps: [], ...part.base },
    settings: part.settings ?? {},
    civil: part.civil ?? (() => 0),
    wall: part.wall ?? null,
    ntpStamps: part.ntpStamps ?? false,
    limits: part.limits === undefined ? defaultLimits : part.limits,
    excused: part.excused ?? (() => false),
    recedes: part.recedes ?? part.excused ?? (() => false),
    judge: part.judge ?? (() => []),
  };
}

/** A step of all clocks at a given time. */
const stepAt =
  (atS: number, byMs: number) =>
  (elapsedMs: number): number =>
    elapsedMs >= atS * second ? byMs : 0;

const during =
  (fromS: number, untilS: number) =>
  (elapsedMs: number): boolean =>
    elapsedMs >= fromS * second && elapsedMs < untilS * second;

/** Five sources. The first `count` are falsetickers with different errors. */
const liars = (count: number, by = 60_000): readonly SourceSpec[] =>
  sources(5, (position) => (position < count ? { error: () => (position + 1) * by } : {}));

const named = (check: string, holds: boolean, detail: string): readonly Fault[] => (holds ? [] : [{ check, detail }]);

const onlyLiarsCaught = (count: number) => (result: Result) => {
  const caught = Object.keys(result.falsetickers).toSorted().join();
  return named("falsetickers named", caught === names.slice(0, count).toSorted().join(), caught || "none");
};

const refusesAll = (reason: string) => (result: Result) => [
  ...named("no steering without a majority", result.steered === 0, `${result.steered} rounds steered`),
  ...named("reason named", (result.refusals[reason] ?? 0) === result.rounds, JSON.stringify(result.refusals)),
  ...named("unknown without a majority", result.statuses.synchronised === 0, `${result.statuses.synchronised} s`),
];

const becomesUnknown = (result: Result): readonly Fault[] =>
  named("unknown while in doubt", result.statuses.unknown > 0, "it never said so");

/** The machine is paused with all its clocks, so it cannot notice that itself. */
const paused = (fromS: number, untilS: number): Pick<Part, "base" | "wall"> => ({
  base: { sleeps: [{ fromMs: fromS * second, untilMs: untilS * second }] },
  wall: stepAt(fromS, (fromS - untilS) * second),
});

const fixedWays = (out: number, back: number) => ({ out: way(out, 1), back: way(back, 1) });

export const scenarios: readonly Scenario[] = [
  scenario(
    "100 ppm, 100 us ways",
    "chrony's default world and limits; rms 0.3 ms there, a tick of 1 ms scatters by 0.29 more",
    {},
  ),
  scenario("50,000 ppm fast", "chrony: 1000 s; assumption A raised to 60,000 ppm", {
    base: { ppm: 50_000 },
    settings: { driftPpm: 60_000 },
    limits: { ...defaultLimits, syncS: 1000 },
  }),
  scenario("50,000 ppm slow", "as before", {
    base: { ppm: -50_000 },
    settings: { driftPpm: 60_000 },
    limits: { ...defaultLimits, syncS: 1000 },
  }),
  scenario("offset +100 s, slewed", "chrony: 1400 s after it begins, here at 1000 s; stepping switched off", {
    civil: stepAt(1000, 100_000),
    settings: { stepThresholdMs: Infinity, pollMax: 6 },
    excused: during(1000, 1100),
    limits: { ...defaultLimits, syncS: 2400 },
  }),
  scenario("offset -100 s, slewed", "as before; a virtual clock is never stepped back", {
    civil: stepAt(1000, -100_000),
    settings: { pollMax: 6 },
    excused: during(1000, 1100),
    limits: { ...defaultLimits, syncS: 2400 },
  }),
  scenario("jitter 100 ms", "chrony: 500 ms, 100 ms", {
    sources: sources(3, () => ({ out: way(0.1, 100), back: way(0.1, 100) })),
    limits: { syncS: 1000, maxMs: 500, rmsMs: 100 },
  }),
  scenario("wander 1e-7", "chrony: 5 ms, 1 ms", {
    base: { wander: 1e-7 },
    limits: { syncS: 210, maxMs: 5, rmsMs: 1 },
  }),
  scenario("rate jumps by 20 ppm", "the machine warms up; chrony's limits for wander, pauses of at most 64 s", {
    sources: sources(3, () => fixedWays(40, 40)),
    base: { jumps: [{ atMs: 5000 * second, ppm: 20 }] },
    settings: { pollMax: 6 },
    limits: { syncS: 210, maxMs: 5, rmsMs: 1 },
  }),
  scenario(
    "jitter on the way out only",
    "chrony's asymjitter; its .1 s of jitter is 1 ms here; jitter and tick add up",
    {
      seconds: 100_000,
      sources: sources(3, () => ({ out: way(0.1, 1), back: way(0.1, 0.03) })),
      limits: { syncS: 1000, maxMs: 1.5, rmsMs: 0.5, frequencyPpm: 10 },
    },
  ),
  scenario("a third of all packets lost", "chrony's limits", {
    sources: sources(3, () => ({ answers: (_, random) => random.next() > 1 / 3 })),
  }),
  scenario(
    "every 20th packet arrives",
    "chrony's world; its limits times 4 and 3: a round rests on one or two answers",
    {
      seconds: 40_000,
      sources: sources(3, () => ({ answers: (_, random) => random.next() < 0.05 })),
      limits: { syncS: 4000, maxMs: 4, rmsMs: 1.2 },
    },
  ),
  scenario("connected 1200 s of every 10,000", "chrony: 2 ms rms", {
    seconds: 50_000,
    sources: sources(3, () => ({ answers: (elapsed) => elapsed % 10_000_000 < 1_200_000 })),
    limits: { syncS: 1200, maxMs: 20, rmsMs: 2, known: 0.3 },
    judge: ({ statuses }) =>
      named("says that it runs free", statuses.synchronised < 20_000, `synchronised for ${statuses.synchronised} s`),
  }),
  ...[100_000, -100_000, 1e11, -1e11].map((by) =>
    scenario(`machine's clock set by ${by / second} s`, "chrony: external step; ours does not rest on that clock", {
      wall: stepAt(3000, by),
      judge: becomesUnknown,
    }),
  ),
  scenario("sleep of 600 s", "the base stands still; within two rounds of waking all is well again", {
    base: { sleeps: [{ fromMs: 3000 * second, untilMs: 3600 * second }] },
    wall: () => 0,
    limits: { ...defaultLimits, syncS: 3700 },
    judge: becomesUnknown,
  }),
  scenario("sleep of 8 h", "the same past the panic limit", {
    seconds: 40_000,
    base: { sleeps: [{ fromMs: hour, untilMs: 9 * hour }] },
    wall: () => 0,
    limits: { ...defaultLimits, syncS: 9 * 3600 + 100 },
    judge: becomesUnknown,
  }),
  scenario("sleep of 4 s", "the clocks differ by less than the jump that makes the time unknown", {
    base: { sleeps: [{ fromMs: 3000 * second, untilMs: 3004 * second }] },
    wall: () => 0,
    limits: { ...defaultLimits, syncS: 3010, knownS: 3010 },
  }),
  scenario("sleep of 0.3 s every 100 s", "each is widened for until the next round", {
    base: { sleeps: Array.from({ length: 99 }, (_, i) => ({ fromMs: (i + 1) * 1e5, untilMs: (i + 1) * 1e5 + 300 })) },
    wall: () => 0,
    limits: { syncS: 210, maxMs: 301, rmsMs: 100, knownS: 210 },
  }),
  scenario("base runs 2 % slow from 3000 s on", "assumption A is broken, and the wall clock shows it", {
    sources: sources(3, () => ({ rootDispersionMs: 10 })),
    base: { jumps: [{ atMs: 3000 * second, ppm: -20_000 }] },
    wall: () => 0,
    limits: { syncS: 210, maxMs: 1000, rmsMs: 500, knownS: 210 },
  }),
  ...[17, 20].map((minutes) =>
    scenario(`paused for ${minutes} min, unnoticed`, "known again within a minute after the end, also beyond panic", {
      ...paused(3000, 3000 + minutes * 60),
      excused: during(3000, 3060 + minutes * 60),
      limits: { ...defaultLimits, syncS: 3060 + minutes * 60, knownS: 3060 + minutes * 60 },
    }),
  ),
  ...[4000, 30_000].map((untilS) =>
    scenario(`no network from 300 s to ${untilS} s`, "known again within a minute", {
      seconds: 40_000,
      sources: sources(3, () => ({ answers: (elapsed) => elapsed < 300 * second || elapsed >= untilS * second })),
      limits: { ...defaultLimits, rmsMs: 0.6, syncS: untilS + 60, knownS: untilS + 60, known: 0.2 },
    }),
  ),
  ...(["denied", "rate"] as const).flatMap((refusal) =>
    [4, 7200].map((forS) =>
      scenario(`all answer ${refusal} for ${forS} s`, "known again within a minute after the end", {
        seconds: 20_000,
        sources: sources(3, () => ({ refuses: (elapsed) => (elapsed < forS * second ? refusal : null) })),
        limits: { syncS: forS + 60, maxMs: 25, rmsMs: 5, knownS: forS + 60, known: 0.6 },
      }),
    ),
  ),
  scenario("limited once, then rates within assumption B", "old measurements must not count for hours", {
    seconds: 108_000,
    sources: sources(3, () => ({ refuses: (elapsed) => (elapsed > 1e7 && elapsed < 1.2e7 ? "rate" : null) })),
    base: {
      ppm: -144,
      jumps: Array.from({ length: 59 }, (_, i) => ({ atMs: (i + 1) * 1_800_000, ppm: i % 48 < 24 ? 12 : -12 })),
    },
    limits: { syncS: 1000, maxMs: 100, rmsMs: 20 },
  }),
  scenario("world's time +1 s, stepped", "makestep: once a majority has said it twice", {
    civil: stepAt(3000, 1000),
    // The client cannot detect this before its next poll.
    excused: during(3000, 4200),
    limits: { ...defaultLimits, syncS: 4200 },
    judge: becomesUnknown,
  }),
  scenario("world's time +1e8 s", "panic first; started again after four rounds that agree", {
    civil: stepAt(3000, 1e11),
    excused: during(3000, 3060),
    limits: { ...defaultLimits, syncS: 3060, knownS: 3060 },
    judge: (result) => [
      ...named("reason named", (result.refusals["panic"] ?? 0) > 0, JSON.stringify(result.refusals)),
      ...becomesUnknown(result),
    ],
  }),
  scenario("rate limit for 300 s, then world's time +1e8 s", "noticed as quickly as without the earlier limit", {
    sources: sources(3, () => ({ refuses: (elapsed) => (during(3000, 3300)(elapsed) ? "rate" : null) })),
    civil: stepAt(4500, 1e11),
    excused: during(4500, 4560),
    limits: { ...defaultLimits, syncS: 4560, knownS: 4560 },
    judge: becomesUnknown,
  }),
  scenario("era 1 begins (2036-02-07)", "chrony's start, 06:19:56; default limits", {
    startUnixMs: Date.UTC(2036, 1, 7, 6, 19, 56),
    ntpStamps: true,
  }),
  scenario("1 liar of 5", "must synchronise, liar named", { sources: liars(1), judge: onlyLiarsCaught(1) }),
  scenario("2 liars of 5", "must synchronise, liars named", { sources: liars(2), judge: onlyLiarsCaught(2) }),
  scenario("2 liars of 5, by 20 ms", "as before", { sources: liars(2, 20), judge: onlyLiarsCaught(2) }),
  scenario("3 liars of 5", "must refuse, reason named", {
    sources: liars(3),
    limits: null,
    judge: refusesAll("no-majority"),
  }),
  scenario("4 liars of 5", "must refuse, reason named", {
    sources: liars(4),
    limits: null,
    judge: refusesAll("no-majority"),
  }),
  scenario("3 of 5 silent", "must refuse: silence makes no majority of the rest", {
    sources: sources(5, (position) => (position < 3 ? { answers: () => false } : {})),
    limits: null,
    judge: refusesAll("too-few-answers"),
  }),
  scenario("2 turn liars at 3000 s", "as 2 of 5, after a history of honesty", {
    sources: sources(5, (position) => (position < 2 ? { error: stepAt(3000, (position + 1) * 5000) } : {})),
    judge: onlyLiarsCaught(2),
  }),
  scenario("rate limit of 30 s", "must synchronise; once told, few questions are refused", {
    sources: sources(3, () => ({ minIntervalMs: 30_000 })),
    limits: { syncS: 600, maxMs: 2, rmsMs: 0.5 },
    judge: ({ asked, limited, statuses }) => [
      ...named("keeps to the limit", limited < asked / 10, `${limited} of ${asked} refused`),
      ...named("rounds go on", statuses["free-running"] < statuses.synchronised / 100, JSON.stringify(statuses)),
    ],
  }),
  scenario("ways of 60 and 20 ms", "20 ms of undetectable asymmetry: only the promise is judged, and 21 ms", {
    sources: sources(3, () => fixedWays(60, 20)),
    limits: { syncS: 210, maxMs: 25, rmsMs: 21.5 },
  }),
  scenario("ways of 70 and 10 ms", "an asymmetry of more than a quarter of the round trip", {
    sources: sources(3, () => fixedWays(70, 10)),
    limits: { syncS: 210, maxMs: 35, rmsMs: 31.5 },
  }),
  scenario("leap second, announced", "the promise holds throughout; right again when the majority has replied", {
    startUnixMs: Date.UTC(2026, 11, 31, 23),
    sources: sources(3, () => ({ leap: (elapsed) => (elapsed < hour ? 1 : 0) })),
    civil: stepAt(3600, -1000),
    limits: { ...defaultLimits, syncS: 4800 },
    recedes: during(3590, 3610),
    judge: ({ statuses }) => named("no doubt", statuses.unknown < 30, `${statuses.unknown} s unknown`),
  }),
  scenario("leap second, not announced", "a step of the world by -1 s: unknown until said twice", {
    startUnixMs: Date.UTC(2026, 11, 31, 23),
    civil: stepAt(3600, -1000),
    excused: during(3600, 4800),
    limits: { ...defaultLimits, syncS: 5000 },
  }),
  scenario("tick of 3 ms", "the platform's precise_timers; three times the default limits", {
    sources: sources(3, () => ({ tickMs: 3 })),
    limits: { syncS: 210, maxMs: 3, rmsMs: 1.2 },
  }),
  scenario("own base of whole ms", "a Worker as client: another tick of 1 ms", {
    base: { tickMs: 1 },
    limits: { syncS: 210, maxMs: 2, rmsMs: 0.6 },
  }),
  scenario("five regions of the earth", "1 to 140 ms away, clocks off by up to 20 ms and saying 27", {
    sources: sources(5, (position) => ({
      ...fixedWays([0.5, 20, 45, 90, 140][position] ?? 0, [0.5, 22, 43, 85, 150][position] ?? 0),
      error: () => [-4, 12, -20, 3, 15][position] ?? 0,
      rootDispersionMs: 27,
    })),
    limits: { syncS: 210, maxMs: 27, rmsMs: 20 },
  }),
];
