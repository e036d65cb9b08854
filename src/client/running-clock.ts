/** The clock of `synod.clock()`: a `SynodClock` whose sources are the regions, which share their requests. */
import type { Answer } from "../time/answer.ts";
import type { Conclusion } from "../time/estimator/estimator.ts";
import { exchange } from "../time/exchange.ts";
import type { Reading } from "../time/reading.ts";
import type { TimeSettings } from "../time/settings.ts";
import { SynodClock } from "./clock.ts";
import { ClockWarnings } from "./clock-warnings.ts";
import { SynodError } from "./error.ts";
import { withAdvice } from "./errors/own-advice.ts";
import type { ClocksJson } from "./json-types.ts";
import { asyncDispose } from "./lifetime/dispose.ts";
import { limited, withResolvers } from "./lifetime/limited.ts";
import { usualPlatform } from "./platform.ts";
import { RegionTimes, type RegionTime } from "./region-times.ts";
import type { TimeSource } from "./time-source.ts";
import type { ReceivedResponse, Transport } from "./transport/transport.ts";

/**
 * A synchronised clock, as `synod.clock()` returns it. All times are in milliseconds since 1970. In a Worker, the clock
 * shows the time of that Worker's last I/O, because Cloudflare's clock stands still while code runs.
 */
export interface RunningClock {
  /**
   * Returns the earliest and the latest that the true time can be now, and a best estimate. If a measurement is overdue,
   * this call starts it in the background.
   */
  now(): Reading;
  /** Returns true only if the current time is certainly before `unixMs`. */
  before(unixMs: number): boolean;
  /** Returns true only if the current time is certainly after `unixMs`. */
  after(unixMs: number): boolean;
  /**
   * Resolves when `unixMs` is certainly in the past. `waitUntilAfter(0)` waits only while the time is unknown.
   * @throws {Error} If the clock is closed or `signal` aborts before that time has passed.
   */
  waitUntilAfter(unixMs: number, signal?: AbortSignal): Promise<void>;
  /** Stops the measurements. You can still read the clock, but `earliest` and `latest` move apart. */
  close(): void;
  /** Closes the clock at the end of an `await using` block. */
  [asyncDispose](): Promise<void>;
}

/** The regions' times from each successful request of a round. */
type Exchanges = readonly (readonly RegionTime[])[];

/** The time for each of a round's two requests, in ms. A gateway waits up to 1.5 s for the regions. */
const requestMs = 4000;

/** The longest time from the end of one round to the end of the next, in ms. */
const untilNextRoundMs = 75_000;

/**
 * A round takes two requests, and rounds are more than a minute apart. So 60 clocks fit into the limit of 120 requests
 * a minute from one address without a token. Rounds at this interval make checks between them needless.
 */
const settings: Partial<TimeSettings> = {
  pollMin: 6,
  pollMax: 6,
  checkMs: Infinity,
  // All sources are asked once and at the same instant, so that they can share a measurement.
  firstBurst: 1,
  burst: 1,
  spacingMs: 0,
  timeoutMs: 2 * requestMs + 1000,
};

/** @throws {SynodError} if the clock is not synchronised within the client's timeout, or the reason of `signal`. */
export async function startClock(transport: Transport, signal: AbortSignal | undefined): Promise<RunningClock> {
  const times = new RegionTimes(transport);
  const began = performance.now();
  let wasSlow = false;
  for (let waitedMs = 0; waitedMs < transport.timeoutMs; waitedMs = performance.now() - began) {
    const first = await times.exchange({ signal, waitedMs, accept: requireMajority }).catch((error: unknown) => {
      // The slow rounds have used up the timeout, so they are the cause.
      throw wasSlow && SynodError.is(error, "deadline") && error !== signal?.reason ? slowConnection() : error;
    });
    const clock = await afterFirstRound(times, first, transport, signal);
    const { latest, voidAfter } = clock.now();
    if (voidAfter > latest + untilNextRoundMs) return clock;
    // After round trips of about 2 s, the bounds are so wide that they become unknown before the next round.
    clock.close();
    wasSlow = true;
  }
  throw slowConnection();
}

const slowConnection = (): SynodError =>
  withAdvice(
    new SynodError("deadline", "each request for the time took too long to synchronise a clock", { retryable: true }),
    "A clock needs round trips below about 1.9 s, whatever the `timeout`. `synod.now()` also works on a slower connection",
  );

/** @throws {SynodError} if the regions disagree, or the reason of `signal`. */
async function afterFirstRound(
  times: RegionTimes,
  first: readonly RegionTime[],
  transport: Transport,
  signal: AbortSignal | undefined,
): Promise<RunningClock> {
  const firstRound = withResolvers<Conclusion>();
  const { lifetime, waitUntil } = transport;
  const warnings = new ClockWarnings();
  const clock = new SynodClock({
    sources: sourcesOf(times, first, transport, warnings),
    platform: { ...usualPlatform(), waitUntil },
    settings,
    onRound: (round) => {
      firstRound.resolve(round);
      warnings.roundEnded(round);
    },
  });
  const forget = lifetime.add(() => clock.stop());
  const close = (): void => {
    forget();
    clock.stop();
  };
  try {
    clock.start();
    const round = await limited({ lifetime, signal, ms: Infinity, late: () => undefined }, () => firstRound.promise);
    if (round.type === "refused") {
      const message = `no majority of the regions agrees on the time (${round.reason}): see \`synod time --regions\``;
      throw new SynodError("clock-unsynchronised", message, { retryable: true });
    }
  } catch (error) {
    close();
    throw error;
  }
  return Object.assign(clock, { close, [asyncDispose]: async () => close() });
}

/** Makes the transport repeat the first request until most regions respond. */
function requireMajority({ json }: ReceivedResponse): void {
  const { regions } = json as ClocksJson;
  const silent = regions.filter(({ reachable }) => !reachable).map(({ region }) => region);
  if (2 * silent.length < regions.length) return;
  throw new SynodError("clock-unreachable", `the clocks in ${silent.join(", ")} did not answer`, { retryable: true });
}

/**
 * A source stands for a position in the list of regions, so that the clock survives a change of the regions.
 * @param first the exchange that began the first round.
 */
function sourcesOf(
  times: RegionTimes,
  first: readonly RegionTime[],
  transport: Transport,
  warnings: ClockWarnings,
): readonly TimeSource[] {
  let unused: readonly RegionTime[] | null = first;
  let shared: Promise<Exchanges> | null = null;

  /** The first request may open a connection, wait for a preflight or wake a region. The second is the precise one. */
  const measure = async (signal: AbortSignal): Promise<Exchanges> => {
    const limits = { lifetime: transport.lifetime, signal, ms: requestMs, late: () => transport.late(requestMs) };
    // With a short timeout of its own, the transport would send copies of a slow request, which count for the limit.
    const request = { timeoutMs: Infinity, final: ["rate-limited", "network"] } as const;
    const exchanges = unused === null ? [] : [unused];
    unused = null;
    for (let sent = exchanges.length; sent < 2; sent += 1) {
      try {
        exchanges.push(await limited(limits, (own) => times.exchangeNext({ ...request, signal: own })));
      } catch (error) {
        if (SynodError.is(error)) warnings.requestFailed(error);
        // An idle connection may have broken. The second request then opens a new one.
        if (!SynodError.is(error, "network")) break;
      }
    }
    return exchanges;
  };

  /** Only the questions of one instant share. An earlier measurement may have stopped with its request of a Worker. */
  const measureOnce = async (signal: AbortSignal): Promise<Exchanges> => {
    shared ??= measure(signal);
    void Promise.resolve().then(() => (shared = null));
    return shared;
  };

  return first.map((_, at) => ({
    name: String(at),
    ask: async (_base, signal) => {
      const exchanges = await measureOnce(signal);
      const [answer] = exchanges.flatMap((regions) => regions[at]?.answer ?? []).sort(byDelay);
      return answer === undefined ? { type: "lost" } : { type: "answer", answer };
    },
  }));
}

const byDelay = (a: Answer, b: Answer): number => exchange(a).delay - exchange(b).delay;
