/** The type of a scenario: environment, client settings and expected results. Times are in ms since the start. */
import type { Random } from "../../../src/support/random.ts";
import type { TimeSettings } from "../../../src/time/settings.ts";
import type { BaseSpec } from "./clocks.ts";
import type { Status } from "../../../src/time/reading.ts";

export interface SourceSpec {
  readonly name: string;
  /** One way, ms. */
  readonly out: (random: Random) => number;
  readonly back: (random: Random) => number;
  /** Its clock minus true time. */
  readonly error: (elapsedMs: number) => number;
  /** The error bound that the source reports. */
  readonly rootDispersionMs: number;
  readonly tickMs: number;
  /** The transmit timestamp equals the receive timestamp, as on a platform whose clock advances only on I/O. */
  readonly frozen: boolean;
  readonly answers: (elapsedMs: number, random: Random) => boolean;
  readonly leap: (elapsedMs: number) => number;
  /** Requests closer together than this are rate-limited. */
  readonly minIntervalMs: number;
  /** It answers RATE or DENY. */
  readonly refuses: (elapsedMs: number) => "rate" | "denied" | null;
}

export interface Limits {
  /** From then on the other limits hold. */
  readonly syncS: number;
  readonly maxMs: number;
  readonly rmsMs: number;
  readonly frequencyPpm?: number;
  /** The share of the time in which the client must have an interval. The default is 0.95. */
  readonly known?: number;
  /** From this time on, the client must always have an interval that contains the true time. */
  readonly knownS?: number;
}

/** A violation, with the name of the check that found it. */
export interface Fault {
  readonly check: string;
  readonly detail: string;
}

export interface Scenario {
  readonly name: string;
  readonly seconds: number;
  readonly seed: number;
  readonly startUnixMs: number;
  readonly sources: readonly SourceSpec[];
  readonly base: BaseSpec;
  readonly settings: Partial<TimeSettings>;
  /** Added to true time: steps of the world's time, and leap seconds. */
  readonly civil: (elapsedMs: number) => number;
  /** The machine's own clock minus true time, if the client looks at it. */
  readonly wall: ((elapsedMs: number) => number) | null;
  /** Stamps travel as 64-bit NTP timestamps, and are read with a pivot in 2026. */
  readonly ntpStamps: boolean;
  /** Null if the scenario has no usable source. */
  readonly limits: Limits | null;
  /** The origin of the limits, and the reason for any deviation from it. */
  readonly why: string;
  /** True while civil time goes back, so that `earliest` may decrease. The estimate never does. */
  readonly recedes: (elapsedMs: number) => boolean;
  /** True between a jump of time and the next poll, when the client cannot know of the jump. */
  readonly excused: (elapsedMs: number) => boolean;
  readonly judge: (result: Result) => readonly Fault[];
}

export const second = 1000;

export interface Result {
  readonly rounds: number;
  readonly steered: number;
  readonly refusals: Readonly<Record<string, number>>;
  readonly falsetickers: Readonly<Record<string, number>>;
  readonly statuses: Readonly<Record<Status, number>>;
  readonly exchanges: number;
  readonly asked: number;
  readonly limited: number;
  /** Since when the estimate has been within the limit, s; Infinity: not at the end. */
  readonly syncS: number;
  /** The time since which the client has had an interval that contains the true time, in s. */
  readonly knownS: number;
  readonly maxMs: number;
  readonly rmsMs: number;
  readonly frequencyPpm: number;
  readonly meanRadiusMs: number;
  readonly lastPollS: number;
  readonly violations: number;
  readonly backwards: number;
  readonly faults: readonly Fault[];
}
