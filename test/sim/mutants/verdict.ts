/** The result of running a check with a mutant. */

export interface Verdict {
  /** `failed`: the check found something. `passed`: it did not. `hung`: it did not end in time. `broken`: it never ran. */
  readonly type: "failed" | "passed" | "hung" | "broken";
  /** The simulator's checker, the assertion or the test that failed. */
  readonly by: string;
  readonly message: string;
  /** What was tried, e.g. `seed 3`, `120 seeds` or `1 run`. */
  readonly tried: string;
  /** The seed of the simulation that failed. */
  readonly seed?: number;
}
