/** Finds and runs the external programs of these tests, as commands or daemons. Stops them only by process id. */
import { spawn, spawnSync, type ChildProcess, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { hangMs } from "../../support/processes/while-running.ts";

/** Daemons are in directories that may be only on root's path. */
const path = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;
const env = { ...process.env, PATH: path, LC_ALL: "C", CHECKPOINT_DISABLE: "1" };

const packages = {
  prometheus: "prometheus",
  haproxy: "haproxy",
  dig: "bind9-dnsutils",
  kdig: "knot-dnsutils",
  curl: "curl",
  openssl: "openssl",
  patroni: "patroni postgresql python3-etcd python3-consul",
  go: "golang-go",
} as const;
export type Program = keyof typeof packages;

/** @returns why these cannot be tried here, or null. */
export function missing(...programs: readonly Program[]): string | null {
  const absent = programs.filter(isAbsent);
  if (absent.length === 0) return null;
  return `${absent.join(", ")} not installed: apt-get install ${absent.map((one) => packages[one]).join(" ")}`;
}

const isAbsent = (program: string): boolean => spawnSync("sh", ["-c", `command -v ${program}`], { env }).status !== 0;

/** The same for a program that Debian does not have. */
export const missingFromConda = (program: string, name = program): string | null =>
  isAbsent(program) ? `${program} not installed: put conda-forge's ${name} on the PATH` : null;

/** The running child processes. */
const running = new Set<ChildProcess>();

function start(command: string, args: readonly string[]): ChildProcessByStdio<null, Readable, Readable> {
  const child = spawn(command, [...args], { stdio: ["ignore", "pipe", "pipe"], env });
  running.add(child);
  child.once("close", () => running.delete(child));
  return child;
}

/** Stops the programs that a failed or interrupted test left. They get time to stop their children. */
export async function endPrograms(): Promise<void> {
  await Promise.all([...running].map(ended));
}

async function ended(child: ChildProcess): Promise<void> {
  const closed = once(child, "close");
  const late = setTimeout(() => child.kill("SIGKILL"), 10_000);
  child.kill("SIGTERM");
  await closed;
  clearTimeout(late);
}

export interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export async function run(command: string, args: readonly string[], timeoutMs = hangMs): Promise<ProcessResult> {
  const child = start(command, args);
  const printed = { stdout: "", stderr: "" };
  child.stdout.on("data", (bytes: Buffer) => (printed.stdout += bytes.toString()));
  child.stderr.on("data", (bytes: Buffer) => (printed.stderr += bytes.toString()));
  const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
  const [code] = (await once(child, "close")) as [number | null];
  clearTimeout(timer);
  return { code, ...printed };
}

export interface Daemon {
  readonly said: () => string;
  /** Resolves when the output matches. @throws {Error} if the program exits first, or after a timeout. */
  readonly says: (pattern: RegExp) => Promise<RegExpExecArray>;
  readonly stop: () => Promise<void>;
  /** Ends it without a chance to clean up. */
  readonly kill: () => void;
}

export function daemon(command: string, args: readonly string[]): Daemon {
  const child = start(command, args);
  let said = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (bytes: Buffer) => (said = (said + bytes.toString()).slice(-100_000)));
  return {
    said: () => said,
    kill: () => void child.kill("SIGKILL"),
    async says(pattern) {
      for (const end = Date.now() + hangMs; ;) {
        const found = pattern.exec(said);
        if (found !== null) return found;
        if (!running.has(child) || Date.now() > end) throw new Error(`${command} never said ${pattern}:\n${said}`);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    },
    async stop() {
      if (running.has(child)) await ended(child);
    },
  };
}
