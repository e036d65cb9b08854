/**
 * Runs a program for `lock`, `elect`, `lease`, `work`, `watch` and `check`, without a shell. Returns only when the
 * program and all processes that it started (its tree) have ended, so the caller can then release its lock or job. The
 * exception: if the program ends by itself, processes that have detached on purpose keep running.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { CommandError } from "../errors.ts";
import { log } from "../output.ts";
import { onEndingSignals } from "../signals.ts";
import { isDetached } from "./detached.ts";
import { describeProcess, isInForeground, ownSession, startOf, unlessFailed } from "./table.ts";
import { ProcessTree, type TreeRoot } from "./tree.ts";
import { sharedClockMs, stopSupervising, supervise } from "./watchdog.ts";

export interface ChildOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The text for the program's standard input. Absent: the program inherits the standard input of `synod`. */
  readonly input?: string;
  /** Receives the program's output. Absent: the program inherits the output streams of `synod`. */
  readonly onOutput?: (stream: "stdout" | "stderr", bytes: Buffer) => void;
  /** If true, the program shares the terminal and the signals of `synod`. Otherwise it runs in its own session. */
  readonly isForeground?: boolean;
  /** Aborting it ends the program and all processes that the program has started. */
  readonly signal?: AbortSignal;
  /** The time from SIGTERM to SIGKILL when `signal` aborts, or when `synod` is killed. */
  readonly abortGraceMs?: number;
  /** The time from SIGTERM to SIGKILL for processes that outlive the program. 0: they are killed at once. */
  readonly leftoverGraceMs?: number;
  /** When all processes get SIGKILL, by `Date.now()`. Lease renewals move it. The watchdog enforces it too. */
  readonly deadline?: () => number;
}

export interface Exit {
  /** The exit code as a shell reports it: 128 plus the signal's number if a signal ended the program. */
  readonly code: number;
  /** The signal that ended the program. */
  readonly endedBy: NodeJS.Signals | null;
  /** The `deadline` has passed, so the program may have been killed for that reason. */
  readonly isOverdue: boolean;
}

export const defaultGraceMs = 5_000;
/** How long remaining processes may take to end by themselves, such as a `tee` that writes the last lines. */
const lingerMs = 1_000;
/** How long the output pipes may stay open after the tree has ended. Only a process outside the tree can hold them. */
const drainMs = 1_000;
/** The longest pause between two reports to the watchdog, the process that ends the program if `synod` cannot. */
const reportMs = 1_000;
/** The most processes that a message names. */
const mostNamed = 10;
/**
 * The environment variable with a random id (a mark) that all processes of a program inherit, so that `tree.ts` finds
 * them. It holds a list of marks, because one `synod` can run another.
 */
const markVariable = "SYNOD_PROCESS_TREE";

/** The errors of starting a program that a retry would only repeat, each with its explanation. */
const permanentFailures: Readonly<Record<string, string>> = {
  ENOENT: "it does not exist, or the interpreter in its first line does not",
  EACCES: "it is not executable",
  ENOEXEC: "it is not a program for this machine",
  ENOTDIR: "a part of its path is not a directory",
  ELOOP: "its path has a loop of links",
  ENAMETOOLONG: "its name is too long",
};

export class CannotStart extends CommandError {
  override readonly exitCode: number;
  readonly isPermanent: boolean;

  constructor(file: string, { code = "", message }: NodeJS.ErrnoException) {
    const isScript = code === "ENOENT" && file.includes(" ");
    const reason = isScript
      ? "it does not exist; for a line of a shell, write sh -c before it"
      : permanentFailures[code];
    super(`the command ${file} cannot be started: ${reason === undefined ? message : `${reason} (${code})`}`);
    this.exitCode = code === "ENOENT" ? 127 : 126;
    this.isPermanent = reason !== undefined;
  }
}

export const exitCodeOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

/** @throws {CannotStart} @throws the reason of `signal` if it has aborted before the start. */
export async function runChild([file = "", ...args]: readonly string[], options: ChildOptions): Promise<Exit> {
  const { env, input, onOutput, isForeground = false, signal } = options;
  signal?.throwIfAborted();
  const mark = randomUUID();
  const output = onOutput === undefined ? "inherit" : "pipe";
  // The program must stay in this session to use the terminal.
  const sharesTerminal = isForeground && hasTerminal();
  let child: ChildProcess;
  report({ mark, startedAt: 0 }, options);
  try {
    try {
      child = spawn(file, args, {
        env: { ...env, [markVariable]: `${env[markVariable] ?? ""} ${mark}`.trimStart() },
        stdio: [input === undefined ? "inherit" : "pipe", output, output],
        detached: !sharesTerminal && process.platform !== "win32",
        windowsHide: !isForeground,
      });
      if (child.pid === undefined) throw (await once(child, "error"))[0];
    } catch (error) {
      throw new CannotStart(file, error as NodeJS.ErrnoException);
    }
    // Write errors are ignored, because a program may end without reading its input.
    child.stdin?.on("error", () => undefined).end(input);
    for (const name of ["stdout", "stderr"] as const)
      child[name]?.on("data", (bytes: Buffer) => onOutput?.(name, bytes));
    const closed = new Promise((resolve) => child.once("close", resolve));
    const exit = await follow(child, { mark, pid: child.pid, startedAt: startOf(child.pid) }, sharesTerminal, options);
    await drain(child, closed);
    return exit;
  } finally {
    stopSupervising(mark);
  }
}

/** Waits until the whole tree has ended. */
async function follow(
  child: ChildProcess,
  root: TreeRoot,
  sharesTerminal: boolean,
  options: ChildOptions,
): Promise<Exit> {
  const { isForeground, signal, abortGraceMs = defaultGraceMs, leftoverGraceMs = defaultGraceMs } = options;
  const tree = new ProcessTree(root);
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
    tree.spares = undefined;
  };
  const pass = (name: NodeJS.Signals): void => {
    interrupt();
    // The terminal has sent Ctrl-C or Ctrl-\ to the program already.
    const isKey = (name === "SIGINT" || name === "SIGQUIT") && sharesTerminal && isatty(0) && isInForeground();
    // SIGHUP goes only to the program: many programs reload their settings on it, but it would end their children.
    if (name === "SIGHUP") child.kill(name);
    else if (!isKey) tree.signal(name);
  };
  const stopPassing = isForeground === true ? onEndingSignals(pass) : undefined;
  let aborting: Promise<void> | undefined;
  const abort = (): void => {
    interrupt();
    aborting ??= tree.end(abortGraceMs);
  };
  signal?.addEventListener("abort", abort, { once: true });
  let killAt = Infinity;
  let killing: Promise<void> | undefined;
  let reporting: NodeJS.Timeout | undefined;
  const extend = (): void => {
    // The watchdog kills the tree at the last reported deadline, even after a later renewal. This process does too.
    if (sharedClockMs() >= killAt) {
      interrupt();
      killing = tree.end(0);
      return;
    }
    killAt = report(tree.root, options);
    reporting = setTimeout(extend, Math.min(Math.max(killAt - sharedClockMs(), 0) / 4, reportMs));
  };
  extend();

  const [own, endedBy] = await new Promise<[number | null, NodeJS.Signals | null]>((resolve) => {
    // Node emits `error` on the child if a signal cannot be sent. That error is ignored.
    child.on("error", () => undefined).once("exit", (...ending) => resolve(ending));
  });
  tree.markRootEnded();
  if (!isInterrupted && endedBy === null) {
    const session = sharesTerminal ? ownSession() : root.pid;
    tree.spares = (entry) => isDetached(entry, session);
  }
  if (!(await tree.endsWithin(Math.min(lingerMs, leftoverGraceMs)))) {
    if (leftoverGraceMs > 0 && !aborting) log(leftoverNotice(child.spawnfile, tree));
    await tree.end(leftoverGraceMs);
  }
  signal?.removeEventListener("abort", abort);
  clearTimeout(reporting);
  await Promise.all([aborting, killing]);
  stopPassing?.();
  return { code: own ?? exitCodeOf(endedBy ?? "SIGKILL"), endedBy, isOverdue: sharedClockMs() >= killAt };
}

function leftoverNotice(program: string, { pids, spares }: ProcessTree): string {
  const notice = `synod: ending the processes that ${program} left running`;
  if (spares === undefined) return notice;
  const more = pids.length > mostNamed ? ` and ${pids.length - mostNamed} more` : "";
  return `${notice}: ${pids.slice(0, mostNamed).map(describeProcess).join(", ")}${more}. To keep a daemon, start it with setsid`;
}

/** Tells the watchdog about the program. @returns when the watchdog kills it without another report. */
function report(root: TreeRoot, { deadline, abortGraceMs: graceMs = defaultGraceMs }: ChildOptions): number {
  const killAt = deadline && sharedClockMs() + deadline() - Date.now();
  supervise({ root, graceMs, killAt });
  return killAt ?? Infinity;
}

async function drain(child: ChildProcess, closed: Promise<unknown>): Promise<void> {
  const close = (): void => child.stdio.forEach((stream) => stream?.destroy());
  // `setImmediate` lets Node read pending output before the pipes are closed.
  const timer = setTimeout(() => setImmediate(close), drainMs);
  await closed;
  clearTimeout(timer);
}

function hasTerminal(): boolean {
  const descriptor = unlessFailed(() => openSync("/dev/tty", "r"));
  if (descriptor !== undefined) closeSync(descriptor);
  return descriptor !== undefined;
}
