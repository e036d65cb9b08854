/** Runs a mutant against its check, and reports whether the check failed in the expected way. */
import { runSimulation } from "./run-simulation.ts";
import { runTests } from "./run-tests.ts";
import { sourceOf } from "./sources.ts";
import { simulations, type Simulation, type TestFile, type Mutant } from "./mutant.ts";
import type { Verdict } from "./verdict.ts";

export interface Judgement {
  readonly mutant: Mutant;
  readonly verdict: Verdict;
  /** `misfit`: the check did not pass, but the failure was not the expected one. */
  readonly type: "caught" | "survived" | "misfit";
  readonly seconds: number;
}

export interface Budget {
  /** The most simulator seeds for each mutant. */
  readonly seeds: number;
  readonly timeoutMs: number;
}

export async function judge(mutant: Mutant, budget: Budget): Promise<Judgement> {
  const began = performance.now();
  const { check } = mutant;
  const verdict = isSimulation(check) ? await simulate(mutant, check, budget) : await test(mutant, check, budget);
  const seconds = (performance.now() - began) / 1000;
  if (verdict.type === "passed") return { mutant, verdict, type: "survived", seconds };
  const fits = verdict.type === "failed" && mutant.expected.test(verdict.message);
  return { mutant, verdict, type: fits ? "caught" : "misfit", seconds };
}

/**
 * Most mutants name the test that catches them, and running only that one saves most of the time. Otherwise the file runs
 * until a test fails. If that is not the expected failure, one of the later tests must show it.
 */
async function test(mutant: Mutant, file: TestFile, { timeoutMs }: Budget): Promise<Verdict> {
  const { expected } = mutant;
  if (expected.test(sourceOf(file))) {
    const named = await runTests(mutant, file, timeoutMs, ["--bail=1", "-t", expected.source]);
    if (named.type === "failed") return named;
  }
  const first = await runTests(mutant, file, timeoutMs, ["--bail=1"]);
  return first.type === "failed" && !expected.test(first.message) ? runTests(mutant, file, timeoutMs, []) : first;
}

/** A run ends at its first violation, which may be that of another rule. Then later seeds must show the expected one. */
async function simulate(mutant: Mutant, kind: Simulation, { seeds, timeoutMs }: Budget): Promise<Verdict> {
  const first = await runSimulation(mutant, kind, { from: 1, to: seeds }, timeoutMs);
  let last = first;
  while (!mutant.expected.test(last.message) && last.seed !== undefined && last.seed < seeds)
    last = await runSimulation(mutant, kind, { from: last.seed + 1, to: seeds }, timeoutMs);
  return mutant.expected.test(last.message) ? last : first;
}

/** @returns how many of the seeds fail in the expected way. */
export async function countCatches(mutant: Mutant, kind: Simulation, { seeds, timeoutMs }: Budget): Promise<number> {
  let catches = 0;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { type, message } = await runSimulation(mutant, kind, { from: seed, to: seed }, timeoutMs);
    if (type === "failed" && mutant.expected.test(message)) catches += 1;
  }
  return catches;
}

export const isSimulation = (check: Mutant["check"]): check is Simulation => Object.hasOwn(simulations, check);

/** Runs the mutants, `atOnce` at a time. @param tell receives the results in the order of `mutants`. */
export async function judgeAll(
  mutants: readonly Mutant[],
  budget: Budget,
  atOnce: number,
  tell: (judgement: Judgement) => void,
): Promise<readonly Judgement[]> {
  const judgements: Judgement[] = [];
  let begun = 0;
  let told = 0;
  const worker = async (): Promise<void> => {
    for (let at = begun++; at < mutants.length; at = begun++) {
      const mutant = mutants[at];
      if (mutant === undefined) return;
      judgements[at] = await judge(mutant, budget);
      for (let next = judgements[told]; next !== undefined; next = judgements[told]) {
        tell(next);
        told += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  return judgements;
}
