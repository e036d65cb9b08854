/**
 * Ends a program together with the programs that it started, because a shell script does not pass signals on. A process
 * group of its own would take the terminal from the program. Without `/proc`, only the program itself is ended.
 */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

/** Sends SIGTERM, and SIGKILL to what is left after `graceMs`. */
export async function endTree(pid: number, graceMs: number): Promise<void> {
  const deadline = performance.now() + graceMs;
  let left = signalled(withDescendants([pid]), "SIGTERM");
  while (left.length > 0 && performance.now() < deadline) {
    await pause(20);
    left = signalled(left, 0);
  }
  signalled(withDescendants(left), "SIGKILL");
}

/** @returns the processes that exist. */
const signalled = (pids: readonly number[], signal: NodeJS.Signals | 0): readonly number[] =>
  pids.filter((pid) => unlessGone(() => process.kill(pid, signal)));

function withDescendants(pids: readonly number[]): readonly number[] {
  const children = new Map<number, number[]>();
  for (const name of unlessGone(() => readdirSync("/proc"))?.filter((one) => /^\d+$/.test(one)) ?? []) {
    // `pid (name) state parent ...`, where the name may contain anything.
    const stat = unlessGone(() => readFileSync(`/proc/${name}/stat`, "utf8")) ?? "";
    const parent = Number(stat.slice(stat.lastIndexOf(")")).split(" ")[2]);
    if (!children.has(parent)) children.set(parent, []);
    children.get(parent)?.push(Number(name));
  }
  const found = new Set(pids);
  for (const pid of found) for (const child of children.get(pid) ?? []) found.add(child);
  return [...found];
}

function unlessGone<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
