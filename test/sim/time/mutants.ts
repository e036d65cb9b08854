/**
 * Mutants of the estimator: the real code with one mistake in it. Each is run in a process of its own with the scenario
 * named here, and the check named here must see it.
 */
import type { Edit } from "../mutants/mutant.ts";

export interface TimeMutant extends Edit {
  readonly name: string;
  readonly wrong: string;
  readonly also?: readonly Edit[];
  readonly scenario: string;
  /** The check that must fail. */
  readonly check: string;
}

const mutant = (
  name: string,
  wrong: string,
  [scenario, check]: readonly [string, string],
  [file, find, replace]: readonly [string, string, string],
  also: readonly Edit[] = [],
): TimeMutant => ({ name, wrong, scenario, check, file: `src/time/${file}.ts`, find, replace, also });

export const mutants: readonly TimeMutant[] = [
  mutant(
    "bias-of-1-ms",
    "every offset is 1 ms too great",
    ["100 ppm, 100 us ways", "promise"],
    [
      "estimator/source",
      "{ low, high, at: t4, round: this.#round }",
      "{ low: low + 1, high: high + 1, at: t4, round: this.#round }",
    ],
  ),
  mutant(
    "dropped-half-tick",
    "stamps that are rounded down are taken for exact: the estimate is half a tick early",
    ["100 ppm, 100 us ways", "root mean square"],
    ["estimator/source", "{ offset: middle(common),", "{ offset: middle(common) - 0.5,"],
  ),
  mutant(
    "dropped-tick",
    "the interval leaves out the other clock's tick",
    ["100 ppm, 100 us ways", "promise"],
    ["estimator/causality", "const high = t2 + ticks.theirs - t1;", "const high = t2 - t1;"],
  ),
  mutant(
    "dropped-own-tick",
    "the interval leaves out our own tick",
    ["own base of whole ms", "promise"],
    ["estimator/causality", "const low = t3 - (t4 + ticks.own);", "const low = t3 - t4;"],
  ),
  mutant(
    "liars-averaged-in",
    "all sources that answer count as truechimers",
    ["2 liars of 5", "falsetickers named"],
    [
      "estimator/select",
      "peaks.some((peak) => low <= peak.low && high >= peak.high)",
      "low <= high && peaks.length > 0",
    ],
  ),
  mutant(
    "bound-shrunk",
    "a quarter of the round trip is promised, as ntpd-rs votes with",
    ["ways of 70 and 10 ms", "promise"],
    [
      "estimator/causality",
      "  return { low, high };\n}\n\nexport const middle",
      "  return { low: low + (high - low) / 4, high: high - (high - low) / 4 };\n}\n\nexport const middle",
    ],
  ),
  mutant(
    "step-back",
    "large errors are stepped in both directions",
    ["offset -100 s, slewed", "never backwards"],
    [
      "virtual-clock",
      "if (errorMs > 0 && (isDisrupted || isNew || errorMs > stepThresholdMs)) {",
      "if (isDisrupted || isNew || Math.abs(errorMs) > stepThresholdMs) {",
    ],
    [
      {
        file: "src/time/virtual-clock.ts",
        find: `assert(this.#updates === 1 || startUnixMs >= this.read(startAt), "a virtual clock is never set back");`,
        replace: "",
      },
    ],
  ),
  mutant(
    "half-is-enough",
    "two of five make a majority",
    ["3 liars of 5", "no steering without a majority"],
    ["estimator/select", "Math.floor(sourceCount / 2) + 1", "Math.floor(sourceCount / 2)"],
  ),
  mutant(
    "silence-agrees",
    "a source that does not answer is not counted",
    ["3 of 5 silent", "no steering without a majority"],
    ["estimator/estimator", "select(intervals, this.sources.length)", "select(intervals, intervals.length)"],
  ),
  mutant(
    "no-growth",
    "an interval stays as narrow as it was",
    ["100 ppm, 100 us ways", "promise"],
    [
      "estimator/rate",
      "  return { low: low + rate.low * age, high: high + rate.high * age };",
      "  return { low: low + 0 * age * rate.low, high };",
    ],
  ),
  mutant(
    "old-answers-again",
    "a round without answers steers by earlier samples",
    ["connected 1200 s", "says that it runs free"],
    [
      "estimator/estimator",
      "if (!truechimers.some(({ hasAnswered }) => hasAnswered))",
      "if (truechimers.length === 0)",
    ],
  ),
  mutant(
    "era-0-for-ever",
    "stamps are compared without their sign",
    ["era 1 begins", "promise"],
    ["timestamps", "BigInt.asIntN(64, timestamp - pivot)", "(timestamp - pivot)"],
  ),
  mutant(
    "sleeps-on",
    "a base that stood still is not noticed",
    ["sleep of 600 s", "promise"],
    ["synchroniser", "if (shift === null) return false;", "if (now > -Infinity) return false;"],
  ),
  mutant(
    "no-panic",
    "an offset of any size is accepted after two rounds",
    ["world's time +1e8 s", "known again"],
    ["estimator/estimator", "clock.started && Math.abs(", "clock.started && 0 * Math.abs("],
  ),
  mutant(
    "panics-for-ever",
    "rounds that agree with each other never replace an agreement that is far away",
    ["paused for 20 min, unnoticed", "known again"],
    [
      "estimator/agreement",
      "isFarOff ? panicRounds : contradictionRounds",
      "isFarOff ? Infinity : contradictionRounds",
    ],
  ),
  mutant(
    "narrow-after-a-nap",
    "a difference of the clocks below the limit for a jump widens nothing",
    ["sleep of 4 s", "promise"],
    ["synchroniser", "    this.#estimator.shift(shift);\n", ""],
  ),
  mutant(
    "checks-nothing-between-rounds",
    "a pause that no clock of the machine shows is noticed in the next round only",
    ["paused for 17 min, unnoticed", "known again"],
    ["synchroniser", "if (this.#estimator.isContradictedBy(answer)) this.#requestEarlyRound(now);", ""],
  ),
  mutant(
    "patient-while-unknown",
    "while the time is unknown, the sources are asked as seldom as before",
    ["no network from 300 s to 30000 s", "known again"],
    ["estimator/estimator", "validity.since + validity.lifeMs - now", "Infinity"],
    [
      {
        file: "src/time/estimator/estimator.ts",
        find: "voidsBounds(this.#problem)) return 0;",
        replace: "voidsBounds(this.#problem)) return Infinity;",
      },
    ],
  ),
  mutant(
    "denied-for-ever",
    "a source that has once answered DENY is never asked again",
    ["all answer denied for 4 s", "known again"],
    ["estimator/pacing", "this.#isDenied ? retryPauseMs : 0", "this.#isDenied ? Infinity : 0"],
    [
      {
        file: "src/time/estimator/pacing.ts",
        find: "isUrgent ? Math.min(usualPauseMs, retryPauseMs) : usualPauseMs",
        replace: "usualPauseMs",
      },
    ],
  ),
  mutant(
    "proofs-of-yesterday",
    "measurements count for longer than the assumption about the rate covers",
    ["limited once", "promise"],
    ["estimator/source", "if (now - measurement.at > this.#maxAgeMs) break;", ""],
    [
      { file: "src/time/estimator/pacing.ts", find: "128_000", replace: "1_024_000" },
      { file: "src/time/estimator/pacing.ts", find: "if (this.#hasBackedOffInRound) return;", replace: "return;" },
      { file: "src/time/estimator/pacing.ts", find: " || now + this.#usualPauseMs > nextRoundAt", replace: "" },
    ],
  ),
  mutant(
    "back-off-for-ever",
    "the back-off after RATE never ends",
    ["rate limit for 300 s", "promise"],
    ["estimator/pacing", "if (this.#hasBackedOffInRound) return;", "return;"],
  ),
  mutant(
    "checks-before-rounds",
    "spot checks use up the questions that a back-off allows",
    ["rate limit of 30 s", "rounds go on"],
    ["estimator/pacing", " || now + this.#usualPauseMs > nextRoundAt", ""],
  ),
  mutant(
    "leap-unheard",
    "an announced leap second is not allowed for",
    ["leap second, announced", "promise"],
    ["estimator/agreement", "now + known.high >= this.#leap.at", "now < -1"],
  ),
  mutant(
    "rate-limit-ignored",
    "the client ignores RATE",
    ["rate limit of 30 s", "keeps to the limit"],
    ["estimator/pacing", "now >= this.#notBefore && now >= this.#lastAskedAt + ", "0 * "],
    [
      {
        file: "src/time/synchroniser.ts",
        find: `if (failure.type !== "lost") state.round.dropUnsentTo(question.source);`,
        replace: "",
      },
    ],
  ),
  mutant(
    "stale-window",
    "the regression keeps samples that no line explains",
    ["rate jumps by 20 ppm", "root mean square"],
    ["estimator/regression", "!looksRandom(line.residuals)", "looksRandom([])"],
  ),
];
