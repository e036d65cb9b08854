/**
 * The watchdog: a second process that ends the programs that `synod` runs, when `synod` itself cannot. If `synod` is
 * killed or crashes, the watchdog sees its standard input close. If `synod` is suspended by SIGSTOP or Ctrl-Z, the
 * watchdog sees a program's deadline pass. `child.ts` reports each program as a line of JSON.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { log } from "../output.ts";
import { endingSignals } from "../signals.ts";
import { ProcessTree, type TreeRoot } from "./tree.ts";

/** The first argument of `synod` in the watchdog's process. */
export const watchdogArgument = "--watchdog";

export interface Supervised {
  readonly root: TreeRoot;
  /** The time from SIGTERM to SIGKILL if `synod` dies. */
  readonly graceMs: number;
  /** When the tree gets SIGKILL unless another message arrives, by `sharedClockMs`. */
  readonly killAt: number | undefined;
}

type Message = Supervised | { readonly ended: string };

/**
 * A clock that, unlike `performance.now()`, has the same origin in all processes. Under Node, it is monotonic. Bun's
 * `hrtime` begins at the start of each process, so only the wall clock is left there.
 */
export const sharedClockMs = (): number =>
  "bun" in process.versions ? Date.now() : Number(process.hrtime.bigint() / 1_000_000n);

/** How often the watchdog compares the deadlines with the time, in ms. */
const checkMs = 50;

let entryFile: string | undefined;
let input: Socket | undefined;
const marks = new Set<string>();

/** Makes `supervise` start a watchdog. Windows needs none: it ends children itself. @param file `synod`'s script. */
export function enableWatchdog(file: string): void {
  if (process.platform !== "win32") entryFile = file;
}

/** Starts the watchdog unless it runs. Its start takes a tenth of a second, so a caller may use idle time for it. */
export function startWatchdog(): void {
  if (entryFile !== undefined) input ??= start(entryFile);
}

export function supervise(supervised: Supervised): void {
  marks.add(supervised.root.mark);
  startWatchdog();
  send(supervised);
}

export function stopSupervising(mark: string): void {
  marks.delete(mark);
  send({ ended: mark });
}

function send(message: Message): void {
  input?.write(`${JSON.stringify(message)}\n`);
}

function start(file: string): Socket | undefined {
  // The watchdog gets its own session, so that it survives a signal to the process group of `synod`.
  const child = spawn(process.execPath, [file, watchdogArgument], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const killIfIdle = (): unknown => marks.size === 0 && child.kill("SIGKILL");
  const onEnd = (): void => {
    process.off("exit", killIfIdle);
    if (marks.size > 0) log("synod: the watchdog has ended: if synod is killed now, its command runs on");
    // No program has lost its watchdog, and the next one gets a new one.
    else input = undefined;
  };
  child.on("error", onEnd).on("exit", onEnd).unref();
  process.once("exit", killIfIdle);
  // There is no pipe if this process has too many open files.
  const pipe = child.stdin as Socket | undefined;
  // Under Bun, the pipe has no `unref`, and does not keep the process alive.
  pipe?.on("error", () => undefined).unref?.();
  return pipe;
}

/** The main function of the watchdog's process. */
export async function runWatchdog(): Promise<void> {
  // Ignore ending signals: a service manager signals every process, but `synod` runs on until its programs have ended.
  for (const name of endingSignals) process.on(name, () => undefined);
  const trees = new Map<string, Supervised>();
  const killOverdue = (): void => {
    for (const { root, killAt = Infinity } of trees.values()) {
      if (sharedClockMs() < killAt) continue;
      trees.delete(root.mark);
      void new ProcessTree(root).end(0);
    }
  };
  // The timer begins with the first program, because a candidate of an election may wait for months.
  let timer: NodeJS.Timeout | undefined;
  const lines = createInterface({ input: process.stdin }).on("line", (line) => {
    const message = JSON.parse(line) as Message;
    if ("ended" in message) trees.delete(message.ended);
    else trees.set(message.root.mark, message);
    // `setImmediate` lets pending messages be read first. After a pause of this process they may extend a deadline.
    timer ??= setInterval(() => setImmediate(killOverdue), checkMs);
  });
  await once(lines, "close");
  await Promise.all([...trees.values()].map(async ({ root, graceMs }) => new ProcessTree(root).end(graceMs)));
  clearInterval(timer);
}
