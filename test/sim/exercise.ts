/**
 * Runs simulations until all has happened that must have: a run that passes because nothing went wrong shows nothing. Used
 * by the tests; `main.ts` counts for itself.
 */
import { run } from "./run.ts";
import type { RunOptions, RunResult } from "./run.ts";

/** Beyond the seeds that a test names, for all that they miss. */
const mostSeeds = 40;

type Options = Omit<RunOptions, "seed">;

interface Exercised {
  /** Kinds of events that never happened. */
  readonly missing: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  /** Slots of all logs. */
  readonly slots: number;
}

/**
 * @param seeds between them they show all kinds. When the code changes they may not any more: then others follow.
 * @param kinds of events that must happen at least once.
 */
export async function exercise(
  seeds: readonly number[],
  kinds: readonly string[],
  optionsOf: (seed: number) => Options,
): Promise<Exercised> {
  const missing = new Set(kinds);
  const counts: Record<string, number> = {};
  let slots = 0;
  const others = Array.from({ length: mostSeeds }, (_, i) => i + 1).filter((seed) => !seeds.includes(seed));
  for (const [runs, seed] of [...seeds, ...others].entries()) {
    if (runs >= seeds.length && missing.size === 0) break;
    const result = await runSeed(seed, optionsOf(seed));
    slots += result.slots;
    for (const [kind, count] of Object.entries(result.counts)) {
      counts[kind] = (counts[kind] ?? 0) + count;
      if (count > 0) missing.delete(kind);
    }
  }
  return { missing: [...missing], counts, slots };
}

/** @throws {Error} that says how to see the run again. */
export async function runSeed(seed: number, options: Options = {}): Promise<RunResult> {
  try {
    return await run({ seed, ...options });
  } catch (error) {
    const flags = (["registry", "crowds", "api", "jobs"] as const)
      .filter((flag) => options[flag])
      .map((flag) => `--${flag} `);
    if (options.clocks !== undefined) flags.push(`--clocks ${options.clocks} `);
    const leaders = options.placement === true ? ", with restless leaders" : "";
    const again = `npm run sim -- ${flags.join("")}--seed ${seed} --trace`;
    throw new Error(`seed ${seed}${leaders} (${again}): ${String(error)}`, { cause: error });
  }
}
