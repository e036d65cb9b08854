/** What the tests of this folder demand of a load. */
import { expect } from "vitest";
import { runLoad, type Load, type LoadResult } from "./load.ts";

/** In the second half of the load, at least 90 % of the offered calls must succeed. `runLoad` checks their outcomes. */
export async function expectRecovery(load: Load, seed = 1): Promise<LoadResult> {
  const result = await runLoad(load, seed);
  const course = `successes a second: ${result.course.join(", ")}`;
  expect(result.goodput, `Synod has not recovered (${course})`).toBeGreaterThanOrEqual(0.9);
  return result;
}
