/** Runs the simulator with a mutant's mistake in the code, seed after seed, until a seed fails. */
import { runNode } from "./process.ts";
import { simulations, type Simulation, type Mutant } from "./mutant.ts";
import type { Verdict } from "./verdict.ts";

export async function runSimulation(
  { name, only }: Mutant,
  kind: Simulation,
  { from, to }: { readonly from: number; readonly to: number },
  timeoutMs: number,
): Promise<Verdict> {
  const seeds = to - from + 1;
  const program = ["--import", "./test/sim/mutants/hook.ts", "test/sim/main.ts"];
  const selection = [...simulations[kind], ...(only === undefined ? [] : [`--only=${only}`])];
  const args = [...program, `--from=${from}`, `--seeds=${seeds}`, "--stop", ...selection];
  const { code, output, errors } = await runNode(args, name, timeoutMs);
  const failed = /^seed (\d+) FAILED: ([^]*?)^to see it: /m.exec(output);
  if (failed !== null) {
    const [, seed = "", stack = ""] = failed;
    return { type: "failed", by: finderIn(stack), message: stack.trim(), tried: `seed ${seed}`, seed: Number(seed) };
  }
  if (code === null)
    return { type: "hung", by: "time limit", message: `nothing failed within ${timeoutMs / 1000} s`, tried: "" };
  if (code === 0) return { type: "passed", by: "", message: "", tried: `${seeds} seeds` };
  // An uncaught error ends the process in the middle of a seed.
  const crash = /^InvariantError: [^]*/m.exec(errors)?.[0];
  return crash === undefined
    ? { type: "broken", by: "", message: errors.trim(), tried: "" }
    : { type: "failed", by: finderIn(crash), message: crash.trim(), tried: "a crash" };
}

/** The origin of the error: a checker, an actor, or an assertion in production code. */
function finderIn(stack: string): string {
  const [, rule, checker] = /^Error: \[(\w+)\](?: ([\w-]+):)?/.exec(stack) ?? [];
  const actor = /test\/sim\/actors\/([\w-]+)\.ts/.exec(stack)?.[1];
  if (rule !== undefined) return `${checker ?? actor ?? "run"} [${rule}]`;
  const asserted = /^InvariantError: (\w+)/.exec(stack)?.[1];
  const where = /((?:src|workers)\/(?!support\/)[\w/-]+\.ts)/.exec(stack)?.[1] ?? "somewhere";
  return asserted === undefined ? `error in ${where}` : `assertion ${asserted} in ${where}`;
}
