/**
 * Runs simulations until every required kind of event has occurred, so that a test cannot pass without faults. Only the
 * tests use it. `main.ts` counts events itself.
 */
import { replayCommand } from "./modes.ts";
import { run } from "./run.ts";
import type { RunOptions, RunResult } from "./run-options.ts";

type Options = Omit<RunOptions, "seed">;

interface Exercised {
  /** Kinds of events that never happened. */
  readonly missing: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  /** The number of slots in all runs together. */
  readonly slots: number;
}

/**
 * @param seeds known to cover all kinds. If a code change breaks that, more seeds are tried.
 * @param kinds of events that must occur at least once.
 * @param mostSeeds the highest seed that is tried.
 * @param fits leaves out the seeds that select another kind of run.
 */
export async function exercise(
  seeds: readonly number[],
  kinds: readonly string[],
  optionsOf: (seed: number, missing: ReadonlySet<string>) => Options,
  mostSeeds = 40,
  fits: (seed: number) => boolean = () => true,
): Promise<Exercised> {
  const missing = new Set(kinds);
  const counts: Record<string, number> = {};
  let slots = 0;
  const others = Array.from({ length: mostSeeds }, (_, i) => i + 1).filter(
    (seed) => !seeds.includes(seed) && fits(seed),
  );
  for (const [runs, seed] of [...seeds, ...others].entries()) {
    if (runs >= seeds.length && missing.size === 0) break;
    const result = await runSeed(seed, optionsOf(seed, missing));
    slots += result.slots;
    for (const [kind, count] of Object.entries(result.counts)) {
      counts[kind] = (counts[kind] ?? 0) + count;
      if (count > 0) missing.delete(kind);
    }
  }
  return { missing: [...missing], counts, slots };
}

/** @throws {Error} with the command that replays the run. */
export async function runSeed(seed: number, options: Options = {}): Promise<RunResult> {
  try {
    return await run({ seed, ...options });
  } catch (error) {
    const again = options.swarm === undefined ? replayCommand(seed, options) : "with the test's own faults";
    throw new Error(`seed ${seed} (${again}): ${String(error)}`, { cause: error });
  }
}
