/**
 * The declaration of one command of `synod`. Its help text, the validation of its command line and its shell completion
 * are all derived from it. `commands.ts` lists the declarations.
 */
import { UsageError } from "../program/errors.ts";
import { readFlags, type Joins } from "./flags.ts";
import { print } from "../program/output.ts";

export interface Flag {
  /** The placeholder of the value, such as `SECONDS`. Absent: the flag takes no value. */
  readonly value?: string;
  readonly about: string;
  /** Set if the value is a comma-separated list. The values of a repeated flag are then joined. */
  readonly list?: Joins;
  /** The values that shell completion offers. */
  readonly offers?: readonly string[];
}

/** A parsed command line that matches the command's declaration. */
export interface Invocation<Name extends string> {
  readonly values: Readonly<Partial<Record<Name, string>>>;
  /** The given flags that take no value. */
  readonly switches: ReadonlySet<string>;
  readonly words: readonly string[];
  /** The program to run, with its arguments. */
  readonly program: readonly string[];
}

export interface Command<Name extends string = string> {
  readonly name: string;
  /** What the command does, in the imperative, for the list of commands. */
  readonly about: string;
  /** The usage lines, without `synod NAME`. The list of commands shows the first line. */
  readonly usage: readonly [string, ...string[]];
  /** The subcommands. The first positional argument must be one of them. */
  readonly verbs?: readonly string[];
  /** How many positional arguments the command takes, the verb included. Default: none. */
  readonly words?: readonly [least: number, most: number];
  readonly flags: Readonly<Record<Name, Flag>>;
  /** The arguments after this marker are a program to run. With `--` the program is required. */
  readonly programAfter?: "--" | "--exec";
  /** Text that is printed at the end of the command's help. */
  readonly notes?: string;
  /** @returns the exit code. */
  run(invocation: Invocation<Name>): Promise<number>;
}

/** Returns the declaration unchanged. It exists so that TypeScript infers the names of the flags for `run`. */
export const command = <Name extends string>(declared: Command<Name>): Command => declared;

/** Validates the arguments and runs the command, or prints its help. @returns the exit code. */
export async function invoke(declared: Command, args: readonly string[]): Promise<number> {
  const { name, usage, verbs, flags, programAfter, words: [least, most] = [0, 0] } = declared;
  const end = programAfter !== undefined && args.includes(programAfter) ? args.indexOf(programAfter) : args.length;
  if (programAfter === "--" && end === args.length && !args.includes("--help") && !args.includes("-h")) {
    throw new UsageError(`write -- before the command to run: synod ${name} ${usage[0]}`);
  }
  if (args.slice(0, end).some((one) => programAfter === "--exec" && one.startsWith("--exec="))) {
    throw new UsageError("write a space instead of = after --exec");
  }
  const names = Object.keys(flags).filter((flag) => `--${flag}` !== programAfter);
  const withValue = names.filter((flag) => flags[flag]?.value !== undefined);
  const switches = names.filter((flag) => !withValue.includes(flag));
  const lists = Object.fromEntries(withValue.map((flag) => [flag, flags[flag]?.list]));
  const { help, ...given } = readFlags(withValue, args.slice(0, end), most, switches, lists);
  if (help) {
    print(helpOf(declared));
    return 0;
  }
  const [verb] = given.words;
  if (verb !== undefined && verbs?.includes(verb) === false) {
    throw new UsageError(`"synod ${name} ${verb}" is no command: choose from ${verbs.join(", ")} (see --help)`);
  }
  const program = args.slice(end + 1);
  const needsProgram = end < args.length;
  if (given.words.length < least || (needsProgram && (program[0] ?? "") === "")) {
    throw new UsageError(`an argument is missing: synod ${name} ${usage[0]} (see --help)`);
  }
  return declared.run({ ...given, program });
}

function helpOf({ name, about, usage, flags, notes = "" }: Command): string {
  const parts = [
    `synod ${name}: ${about}.`,
    usage.map((form) => `  synod ${name} ${form}`.trimEnd()).join("\n"),
    columns(Object.entries(flags).map(([flag, one]) => [`--${flag} ${one.value ?? ""}`, one.about])),
    notes,
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

/** Indented lines with two aligned columns. */
export function columns(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `  ${left.padEnd(width)}  ${right}`).join("\n");
}
