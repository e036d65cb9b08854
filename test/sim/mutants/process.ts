/** Runs Node in a process of its own, with a mutant's name in its environment, and collects what it prints. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { root } from "./sources.ts";

export const environmentName = "SYNOD_MUTANT";

/** Node checks a cached module against its text, so no mutant gets the mistake of another. */
const compileCache = join(root, "node_modules/.cache/compiled");
export const nodeFlags = ["--min-semi-space-size=32", "--single-threaded-gc"];
const exitTimeoutMs = 10_000;

export interface Ended {
  /** Null after a timeout. */
  readonly code: number | null;
  readonly output: string;
  readonly errors: string;
}

export async function runNode(args: readonly string[], mutant: string, timeoutMs: number): Promise<Ended> {
  const { promise, resolve, reject } = Promise.withResolvers<Ended>();
  const child = spawn(process.execPath, [...nodeFlags, ...args], {
    cwd: root,
    env: { NODE_COMPILE_CACHE: compileCache, ...process.env, [environmentName]: mutant },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  let errors = "";
  let late = false;
  child.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (errors += text));
  let timer = setTimeout(() => {
    late = true;
    // After SIGTERM Vitest ends its runtimes. After SIGKILL they would keep running.
    child.kill("SIGTERM");
    timer = setTimeout(() => child.kill("SIGKILL"), exitTimeoutMs);
  }, timeoutMs);
  child.on("error", reject);
  child.on("close", (code) => {
    clearTimeout(timer);
    resolve({ code: late ? null : (code ?? 1), output, errors });
  });
  return promise;
}
