/**
 * `synod lock` and `synod elect`: run a command while a lock is held, or an election is led. End the command before
 * another client can have the lock. Pass signals on, and return the command's own exit code.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { constants } from "node:os";
import { SynodError } from "../../client/index.ts";
import type { Lock, Seat } from "../../client/index.ts";
import { command } from "../command.ts";
import type { Invocation } from "../command.ts";
import { CommandError, UsageError } from "../errors.ts";
import { readNumber } from "../flags.ts";
import { log } from "../output.ts";
import { endTree } from "../process-tree.ts";
import { clientOf, connectionFlags, environmentOf, explained } from "./client.ts";

const notes = `After a loss the command and its children get SIGTERM, then SIGKILL. Its own synod kv and synod txn cannot write any more.
SYNOD_TOKEN in the environment is the bearer token.
The exit code is the command's own, or 128 plus the number of the signal that ended it. 2: wrong usage or token.
124: not acquired in time. 125: lost, or Synod cannot be reached. 126: the command cannot run. 127: it does not exist.`;

const passedOn = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const defaultTtl = 15;

export const lock = command({
  name: "lock",
  about: "run a command while holding a lock",
  usage: ["NAME -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: {
    ttl: { value: "SECONDS", about: `until the lock ends if this machine fails (${defaultTtl})` },
    wait: { value: "SECONDS", about: "how long to wait for it (0)" },
    owner: { value: "TEXT", about: "what other clients see" },
    ...connectionFlags,
  },
  notes,
  run: async (invocation) => hold("lock", invocation),
});

export const elect = command({
  name: "elect",
  about: "run a command while leading an election",
  usage: ["NAME --value VALUE -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: {
    value: { value: "VALUE", about: "what other clients read as the leader" },
    ttl: { value: "SECONDS", about: `until the leadership ends if this machine fails (${defaultTtl})` },
    wait: { value: "SECONDS", about: "how long to wait for it (for ever)" },
    ...connectionFlags,
  },
  notes,
  run: async (invocation) => hold("elect", invocation),
});

type Given = Invocation<"ttl" | "wait" | "owner" | "value" | keyof typeof connectionFlags>;

async function hold(kind: "lock" | "elect", { values, words: [name = ""], program }: Given): Promise<number> {
  const [file = "", ...rest] = program;
  if (kind === "elect" && values.value === undefined) throw new UsageError("--value is needed (see --help)");
  const ttl = readNumber("--ttl", values.ttl) ?? defaultTtl;
  const waiting = new AbortController();
  const stop = (signal: NodeJS.Signals): void => waiting.abort(signal);
  for (const signal of passedOn) process.once(signal, stop);
  let held: Lock | Seat;
  try {
    const wait = readNumber("--wait", values.wait);
    const options = { ttl, wait, signal: waiting.signal };
    held = await explained(async () => {
      const synod = clientOf(values);
      return kind === "lock"
        ? synod.lock(name, { ...options, owner: values.owner })
        : synod.stand(name, { ...options, value: values.value ?? "" });
    });
  } catch (error) {
    if (waiting.signal.aborted) return numberOf(waiting.signal.reason as NodeJS.Signals);
    if (!(error instanceof CommandError) || error instanceof UsageError) throw error;
    log(`synod: ${error.message}`);
    return SynodError.is(error.cause, "lock-held") || SynodError.is(error.cause, "not-elected") ? 124 : 125;
  } finally {
    for (const signal of passedOn) process.removeListener(signal, stop);
  }
  const variable = kind === "lock" ? "SYNOD_LOCK" : "SYNOD_ELECTION";
  const env = { ...environmentOf(values), [variable]: `${encodeURIComponent(name)};${held.token}` };
  const code = await run(spawn(file, rest, { stdio: "inherit", env }), held, ttl);
  await held.release();
  return code;
}

/** Ends with the command. @returns the exit code. */
async function run(child: ChildProcess, { signal }: Lock | Seat, ttl: number): Promise<number> {
  let ending: Promise<void> | undefined;
  const lose = (): void => {
    log(`synod: ${SynodError.is(signal.reason) ? signal.reason.message : "the lock is lost"}`);
    // The lock ends at least a fifth of its time to live after the signal.
    if (child.pid !== undefined) ending = endTree(child.pid, ttl * 100);
  };
  // A terminal sends Ctrl-C to the command, too.
  const pass = (name: NodeJS.Signals): unknown => (name === "SIGINT" && process.stdin.isTTY) || child.kill(name);
  if (signal.aborted) lose();
  else signal.addEventListener("abort", lose, { once: true });
  for (const name of passedOn) process.on(name, pass);
  const code = await new Promise<number>((resolve) => {
    child.once("error", (error: NodeJS.ErrnoException) => {
      log(`synod: ${error.message}`);
      resolve(error.code === "ENOENT" ? 127 : 126);
    });
    child.once("close", (own, ended) => resolve(own ?? numberOf(ended ?? "SIGKILL")));
  });
  for (const name of passedOn) process.removeListener(name, pass);
  signal.removeEventListener("abort", lose);
  await ending;
  return signal.aborted ? 125 : code;
}

const numberOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];
