/**
 * The clock of `synod ntp`: the client library's `SynodClock`, with all regions of a deployment as its time sources,
 * converted to NTP's terms. The machine's own wall clock is only used to detect jumps.
 */
import { SynodClock } from "../../client/time/clock.ts";
import { SynodError } from "../../client/error.ts";
import { redirectAdvice } from "../../client/errors/intermediaries.ts";
import { usualPlatform } from "../../client/time/platform.ts";
import { httpTimeSource, type Fetch, type TimeSource } from "../../client/time/time-source.ts";
import type { Conclusion } from "../../time/estimator/estimator.ts";
import type { Reading } from "../../time/reading.ts";
import { referenceIdOf } from "../../time/ntp-packet.ts";
import { deploymentAt } from "../../program/deployment.ts";
import { refusedBridgeToken } from "../../program/token-advice.ts";
import type { ClockReading } from "./responder.ts";

export interface UpstreamOptions {
  /** The URL of the deployment, or of one of its gateways. */
  readonly from: string;
  /** The regions that serve as time sources. A majority of them must agree. */
  readonly regions: readonly string[];
  readonly token: string | undefined;
  /** Called after each round of measurements. */
  readonly concluded: (conclusion: Conclusion) => void;
  /** Called when a request fails, with a description for people. */
  readonly failed: (what: string) => void;
}

/** Node's monotonic clock shows nanoseconds. Reading it takes less than a microsecond. */
const baseTickMs = 0.001;
/** The root delay is the shortest round trip in this many rounds of measurements. */
const keptDelays = 8;

export class Upstream {
  readonly #clock: SynodClock;
  readonly #referenceId: number;
  #stratum = 1;
  /** The shortest round trip of each of the last rounds, newest first. The first entry is the current round. */
  #delays: readonly number[] = [Infinity];
  #steeredUnixMs = 0;

  constructor({ from, regions, token, concluded, failed }: UpstreamOptions) {
    this.#referenceId = referenceIdOf(from);
    const platform = usualPlatform(baseTickMs);
    const fetch = singleAttempts(from, token, failed);
    const sources = regions.map((region) =>
      this.#observed(httpTimeSource({ url: new URL(from).origin, region, fetch, random: platform.random })),
    );
    this.#clock = new SynodClock({
      sources,
      platform,
      onRound: (conclusion) => {
        if (conclusion.type === "steered") {
          this.#steeredUnixMs = this.status().estimate ?? 0;
          this.#delays = [Infinity, ...this.#delays].slice(0, keptDelays);
        }
        concluded(conclusion);
      },
    });
  }

  start(): void {
    this.#clock.start();
  }

  stop(): void {
    this.#clock.stop();
  }

  status(): Reading {
    return this.#clock.now();
  }

  /** Converts to NTP's terms, so that half of the root delay plus the dispersion equals the clock's error bound. */
  read(): ClockReading | null {
    const { estimate, earliest, latest, status } = this.#clock.now();
    if (estimate === null || status === "unknown") return null;
    const radius = Math.max(latest - estimate, estimate - earliest);
    const shortest = Math.min(...this.#delays);
    const rootDelayMs = Number.isFinite(shortest) ? Math.min(shortest, 2 * radius) : 0;
    return {
      unixMs: estimate,
      leap: 0,
      stratum: this.#stratum,
      rootDelayMs,
      rootDispersionMs: radius - rootDelayMs / 2,
      referenceId: this.#referenceId,
      steeredUnixMs: this.#steeredUnixMs,
    };
  }

  /** Records the stratum and the delay of each answer. */
  #observed(source: TimeSource): TimeSource {
    return {
      name: source.name,
      ask: async (base, signal) => {
        const result = await source.ask(base, signal);
        if (result.type === "answer") {
          const { t1, t2, t3, t4, stratum } = result.answer;
          this.#stratum = Math.max(1, stratum);
          const [newest = Infinity, ...older] = this.#delays;
          this.#delays = [Math.min(newest, Math.max(0, t4 - t1 - (t3 - t2))), ...older];
        }
        return result;
      },
    };
  }
}

/** A `fetch` for paths below `from` that reports each failure. It never retries: a retry would count as delay. */
function singleAttempts(from: string, token: string | undefined, failed: (what: string) => void): Fetch {
  const deployment = deploymentAt(from, token);
  return async (url, { signal }) => {
    const { pathname, search } = new URL(url);
    try {
      const response = await deployment.open(`${pathname}${search}`, { signal });
      const isPage = response.headers.get("content-type")?.startsWith("text/html") === true;
      const cause = isPage ? " with a web page" : response.status === 401 ? `: ${refusedBridgeToken}` : "";
      const answer = `${response.status}${cause}`;
      if (!response.ok || isPage) failed(`${from}${pathname} answers ${answer}${redirectAdvice(from, response)}`);
      else deployment.recognise();
      return response;
    } catch (error) {
      if (SynodError.is(error)) failed(error.message);
      throw error;
    }
  };
}
