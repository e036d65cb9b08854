/**
 * `synod watch`: prints changes, or runs a command for each. With `--state`, a file stores how far the watch has got,
 * so a restart continues with the first unhandled change. The file is written from the start, and is updated even while
 * only unwatched keys change. Otherwise the watch of a rarely changed key would restart from deleted history.
 */
import { existsSync, renameSync, writeFileSync } from "node:fs";
import type { WatchOptions } from "../../client/index.ts";
import { command, type Invocation } from "../command.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readChoice, readInteger } from "../flags.ts";
import { readText } from "../input.ts";
import { deliver, print } from "../../program/output.ts";
import { exitCodeOf, runChild } from "../../program/processes/child.ts";
import { onEndingSignals } from "../../program/signals.ts";
import {
  alwaysJson,
  changeToJson,
  clientOf,
  connectionFlags,
  connectionNotes,
  environmentOf,
  explained,
  line,
  rangeOf,
} from "../verbs/client.ts";

const types = ["put", "delete"] as const;

const flags = {
  prefix: { value: "PREFIX", about: "all keys that begin with it" },
  initial: { about: "begin with the existing keys" },
  after: { value: "REVISION", about: "begin with the changes after it" },
  only: { value: "TYPE", about: "only changes of the type put or delete", offers: types },
  previous: { about: "add the previous entry to each change" },
  relist: { about: 'if changes were missed: report {"type":"reset"} and the existing keys, instead of ending' },
  status: { about: 'print {"type":"status","connected":true,"caughtUp":true} whenever one of the two changes' },
  state: { value: "FILE", about: "continue after the last change that was handled, instead of --initial or --after" },
  exec: { value: "COMMAND", about: "run it for each change, in order, with the JSON on its standard input" },
  ...alwaysJson,
  ...connectionFlags,
};

type Given = Invocation<keyof typeof flags>;

export const watch = command({
  name: "watch",
  about: "print changes of keys, or run a command for each",
  usage: ["KEY [--exec COMMAND]", "--prefix PREFIX [--exec COMMAND]"],
  words: [0, 1],
  programAfter: "--exec",
  flags,
  notes: `All arguments after --exec belong to the command. The watch ends if the command fails.
With --state, a restart repeats that change, and may repeat others of the same write, or an unfinished --initial.
${connectionNotes}`,
  async run(invocation) {
    const stopping = new AbortController();
    const { signal } = stopping;
    const stopListening = invocation.program.length > 0 ? onEndingSignals((name) => stopping.abort(name)) : undefined;
    try {
      return await explained(async () => follow(invocation, signal));
    } catch (error) {
      // This exit code matters only for PID 1 of a container, which survives the signal that is raised again below.
      if (signal.aborted) return exitCodeOf(signal.reason as NodeJS.Signals);
      throw error;
    } finally {
      stopListening?.();
      // The `--exec` command has ended, so the signal is raised again to end this process.
      if (signal.aborted) process.kill(process.pid, signal.reason as NodeJS.Signals);
    }
  },
});

async function follow(invocation: Given, signal: AbortSignal): Promise<number> {
  const { values, words, program } = invocation;
  const range = rangeOf(words[0], values.prefix);
  const state = values.state === undefined ? undefined : new StateFile(values.state);
  const options = { ...optionsOf(invocation, state), signal };
  for await (const change of clientOf(values).watch(range, options)) {
    const text = line(changeToJson(change));
    if (program.length > 0) await handle(program, text, environmentOf(values));
    else if (!(await deliver(text))) break;
    if (change.place !== null) state?.store(change.place);
  }
  return 0;
}

function optionsOf({ values, switches }: Given, state: StateFile | undefined): WatchOptions {
  const initial = switches.has("initial");
  const after = readInteger("--after", values.after);
  if (initial && after !== undefined) throw new UsageError("give --initial or --after, not both");
  return {
    ...(state?.place === undefined ? { initial, after } : { place: state.place }),
    only: readChoice("--only", values.only, types),
    previous: switches.has("previous"),
    relist: switches.has("relist"),
    onProgress: (place) => state?.store(place),
    onState: switches.has("status") ? (status) => print(line({ type: "status", ...status })) : undefined,
  };
}

async function handle(program: readonly string[], input: string, env: NodeJS.ProcessEnv): Promise<void> {
  const { code, endedBy } = await runChild(program, { env, input, isForeground: true }).catch((error: unknown) => {
    throw new CommandError((error as Error).message);
  });
  if (code !== 0)
    throw new CommandError(`${program[0]} ended with ${endedBy ?? code}: the change counts as not handled`);
}

class StateFile {
  readonly #file: string;
  #place: string | undefined;

  constructor(file: string) {
    if (file === "") throw new UsageError("--state must not be empty");
    this.#file = file;
    const text = this.#attempt(() => (existsSync(file) ? readText(file).trim() : ""));
    if (!/^(\d+(\.\d+)?)?$/.test(text))
      throw new UsageError(`${file} is not a state file of synod watch: choose another file`);
    this.#place = text === "" ? undefined : text;
  }

  get place(): string | undefined {
    return this.#place;
  }

  /** Replaces the file atomically, so that a crash cannot leave it half written. */
  store(place: string): void {
    if (place === this.#place) return;
    this.#attempt(() => {
      writeFileSync(`${this.#file}.new`, `${place}\n`, { flush: true });
      renameSync(`${this.#file}.new`, this.#file);
    });
    this.#place = place;
  }

  #attempt<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      throw new UsageError(`--state ${this.#file} cannot be used: ${(error as Error).message}`);
    }
  }
}
