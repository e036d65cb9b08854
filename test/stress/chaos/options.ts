/** Reads the command line of a chaos run: strict, with one clear sentence for what is wrong. */
import { UsageError } from "../../../src/program/errors.ts";
import { readFlags } from "../../../src/cli/flags.ts";
import { readPath } from "../../../src/launcher/flags.ts";
import type { Options } from "./run.ts";
import { mutants } from "./mutants.ts";

export const help = `Chaos on a real cluster: region processes killed, stopped, cut off and starved of disk under load, and
every answer judged.

  npm run chaos -- [flags]

  --minutes M        how long the storm lasts; fractions are allowed (1)
  --seed S           which faults come when; the same seed gives the same plan (1)
  --clients N        clients of keys and values, besides one bound to each region (6)
  --report FILE      writes the report as JSON, too
  --history FILE     writes all that clients asked and were told, as JSON
  --mutant NAME        ${mutants.join(" or ")}: clients that err on purpose; must end in a violation
  --mode services    instead of the storm: 50 HTTP servers, of which some die while Synod fails in several ways
  --mode greedy      instead of the storm: how long normal clients wait next to greedy ones and a region that hangs
  --mode jobs        the storm with producers and worker processes, which fail too; accounts for every job
  --mode regions     the storm, and every 30 s a region loses its storage and is replaced by a gateway that is killed
  --help             this text

Ctrl-C ends the storm early; what happened until then is judged. Exit code 0: everything promised was kept. 1: a
violation, or not decided. 2: a wrong flag.
`;

export interface CommandLine extends Options {
  readonly report: string | undefined;
  readonly history: string | undefined;
  /** A special kind of run. Null for the default. */
  readonly mode: Mode | null;
}

const modes = ["services", "greedy", "jobs", "regions"] as const;
type Mode = (typeof modes)[number];

/** Null: only the help is wanted. */
export function readCommandLine(args: readonly string[]): CommandLine | null {
  const flags = ["minutes", "seed", "clients", "report", "history", "mutant", "mode"] as const;
  const { help: wanted, values } = readFlags(flags, args);
  if (wanted) return null;
  const mutant = mutants.find((one) => one === values.mutant) ?? null;
  if (values.mutant !== undefined && mutant === null) {
    throw new UsageError(`--mutant must be ${mutants.join(" or ")}, not "${values.mutant}"`);
  }
  const mode = modes.find((one) => one === values.mode) ?? null;
  if (values.mode !== undefined && mode === null) {
    throw new UsageError(`--mode must be ${modes.join(" or ")}, not "${values.mode}"`);
  }
  return {
    mode,
    minutes: number("--minutes", values.minutes, 1, { from: 0.05, to: 1_440, whole: false }),
    seed: number("--seed", values.seed, 1, { from: 0, to: 1e12, whole: true }),
    clients: number("--clients", values.clients, 6, { from: 1, to: 64, whole: true }),
    report: readPath("--report", values.report),
    history: readPath("--history", values.history),
    mutant,
  };
}

interface Range {
  readonly from: number;
  readonly to: number;
  readonly whole: boolean;
}

function number(flag: string, text: string | undefined, absent: number, { from, to, whole }: Range): number {
  if (text === undefined) return absent;
  const value = (whole ? /^\d+$/ : /^\d+(\.\d+)?$/).test(text) ? Number(text) : Number.NaN;
  if (value >= from && value <= to) return value;
  throw new UsageError(`${flag} must be a ${whole ? "whole " : ""}number from ${from} to ${to}, not "${text}"`);
}
