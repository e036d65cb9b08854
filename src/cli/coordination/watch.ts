/**
 * `synod watch`: prints changes, or runs a command for each. With a state file it continues where the last handled change
 * ended, also after a restart.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import type { Change } from "../../client/index.ts";
import { command } from "../command.ts";
import type { Invocation } from "../command.ts";
import { CommandError, UsageError } from "../errors.ts";
import { deliver } from "../output.ts";
import { runChild } from "../processes/child.ts";
import { onEndingSignals } from "../signals.ts";
import {
  alwaysJson,
  clientOf,
  connectionFlags,
  connectionNotes,
  environmentOf,
  explained,
  line,
  entryToJson,
  keyToJson,
} from "./client.ts";

const flags = {
  prefix: { value: "PREFIX", about: "all keys that begin with it" },
  initial: { about: "begin with the existing keys" },
  relist: { about: 'if changes were missed: report {"type":"reset"} and the existing keys, instead of ending' },
  state: { value: "FILE", about: "continue after the last change that was handled" },
  exec: { value: "COMMAND", about: "run it for each change, in order, with the JSON on its standard input" },
  ...alwaysJson,
  ...connectionFlags,
};

export const watch = command({
  name: "watch",
  about: "print changes of keys, or run a command for each",
  usage: ["KEY [--exec COMMAND]", "--prefix PREFIX [--exec COMMAND]"],
  words: [0, 1],
  programAfter: "--exec",
  flags,
  notes: `All arguments after --exec belong to the command. The watch ends if the command fails.\n${connectionNotes}`,
  run,
});

async function run({ values, switches, words, program }: Invocation<keyof typeof flags>): Promise<number> {
  const { prefix, state } = values;
  const [key] = words;
  if ((key === undefined) === (prefix === undefined)) throw new UsageError("watch either a KEY or a --prefix");
  const position = state === undefined ? undefined : positionIn(state);
  const stopping = new AbortController();
  const { signal } = stopping;
  const stopListening = program.length === 0 ? undefined : onEndingSignals((name) => stopping.abort(name));
  try {
    return await explained(async () => {
      const watched = key === undefined ? { prefix: prefix ?? "" } : { key };
      const options = { initial: switches.has("initial"), relist: switches.has("relist"), place: position, signal };
      for await (const change of clientOf(values).watch(watched, options)) {
        const text = line(changeToJson(change));
        if (program.length > 0) await handle(program, text, environmentOf(values));
        else if (!(await deliver(text))) break;
        if (state !== undefined && change.place !== null) keep(state, change.place);
      }
      return 0;
    });
  } finally {
    stopListening?.();
    // The command has ended, so the signal may now end this process.
    if (signal.aborted) process.kill(process.pid, signal.reason as NodeJS.Signals);
  }
}

function changeToJson(change: Change): object {
  if (change.type === "reset") return { type: change.type };
  const { type, keyBytes, revision } = change;
  return type === "put" ? { type, ...entryToJson(change.entry) } : { type, ...keyToJson(keyBytes), revision };
}

async function handle(program: readonly string[], input: string, env: NodeJS.ProcessEnv): Promise<void> {
  const { code, endedBy } = await runChild(program, { env, input, isForeground: true }).catch((error: unknown) => {
    throw new CommandError((error as Error).message);
  });
  if (code !== 0)
    throw new CommandError(`${program[0]} ended with ${endedBy ?? code}: the change counts as not handled`);
}

function positionIn(file: string): string | undefined {
  const position = withFile(file, () => (existsSync(file) ? readFileSync(file, "utf8").trim() : ""));
  if (position === "") return undefined;
  if (/^\d\S*$/.test(position)) return position;
  throw new UsageError(`${file} is not a state file of synod watch: choose another file`);
}

/** Replaces the file as a whole, so that a crash leaves no half. */
function keep(file: string, position: string): void {
  withFile(file, () => {
    writeFileSync(`${file}.new`, `${position}\n`, { flush: true });
    renameSync(`${file}.new`, file);
  });
}

function withFile<Result>(file: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw new UsageError(`--state ${file} cannot be used: ${(error as Error).message}`);
  }
}
