/** Runs one seed of any kind of simulation. */
import { runSeed } from "./exercise.ts";
import { selectionOf, type kinds } from "./modes.ts";
import type { RunResult } from "./run-options.ts";
import { runServices } from "./services/run.ts";

export async function simulate(kind: (typeof kinds)[number], seed: number): Promise<RunResult> {
  if (kind === "services") return runServices({ seed });
  return runSeed(seed, selectionOf(kind));
}
