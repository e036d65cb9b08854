/** Lists the running processes of this machine: from `/proc` on Linux, and from `ps` elsewhere. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  /** The id of the process's session, or of its process group if there is no `/proc`. Orphans keep both. */
  readonly session: number;
  /** The start time, which tells reused pids apart. In clock ticks since boot, or without `/proc` in ms since 1970. */
  readonly startedAt: number;
}

const hasProc = existsSync("/proc/self/stat");
/** The most passes over `/proc` in one listing, so that it ends even if new processes keep starting. */
const maxPasses = 10;
/** The kernel's flag `PF_FORKNOEXEC`: the process has not called `exec` since its `fork`. */
const forkedWithoutExec = 0x40;

/** @returns undefined if processes cannot be listed, as on Windows or with too many open files. */
export const runningProcesses = (): readonly ProcessEntry[] | undefined => (hasProc ? fromProc() : fromPs());

function fromProc(): readonly ProcessEntry[] | undefined {
  const entries: ProcessEntry[] = [];
  const seen = new Set(kernelThreads());
  // A listed process can start another one and end before its entry is read. The next pass finds the new one.
  for (let pass = 0; pass < maxPasses; pass += 1) {
    const names = unlessFailed(() => readdirSync("/proc"))?.filter((one) => /^\d+$/.test(one) && !seen.has(one));
    if (names === undefined) return undefined;
    if (names.length === 0) break;
    for (const name of names) {
      seen.add(name);
      const stat = statOf(name);
      if (stat?.isRunning === true) entries.push({ pid: Number(name), ...stat });
    }
  }
  return entries;
}

/**
 * The ids of the kernel's threads, which are often most of `/proc`. A listing skips them, because it delays each release
 * of a lock. They are the children of process 2. In a container that is an ordinary process, so no id is skipped.
 */
function kernelThreads(): readonly string[] {
  // A kernel thread does not count as running. Neither does a zombie, but that has no children.
  if (statOf(2)?.isRunning !== false) return [];
  return unlessFailed(() => readFileSync("/proc/2/task/2/children", "utf8").split(" ")) ?? [];
}

/** @param pid lists only this process, even if it is a zombie. */
export function fromPs(pid?: number): readonly ProcessEntry[] | undefined {
  const columns = ["pid", "ppid", "pgid", "stat", "lstart"].flatMap((name) => ["-o", `${name}=`]);
  const text = unlessFailed(() =>
    execFileSync("ps", [...(pid === undefined ? ["-A"] : ["-p", String(pid)]), ...columns], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
      env: { ...process.env, LC_ALL: "C", TZ: "UTC0" },
      maxBuffer: Infinity,
    }),
  );
  if (text === undefined) return undefined;
  return [...text.matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S)\S* +(.*)/gm)]
    .filter(([, , , , state]) => state !== "Z" || pid !== undefined)
    .map(([, id, parent, group, , start]) => ({
      pid: Number(id),
      parent: Number(parent),
      session: Number(group),
      startedAt: Date.parse(`${start} UTC`) || 0,
    }));
}

function statOf(pid: number | string) {
  // Node reads UTF-8 in one native call. Other encodings make a listing take twice as long, which delays each release.
  const text = hasProc ? unlessFailed(() => readFileSync(`/proc/${pid}/stat`, "utf8")) : undefined;
  if (text === undefined) return undefined;
  // `pid (name) state ...`, where the name may contain anything. The numbers are those of the manual page proc(5).
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const field = (number: number): number => Number(fields[number - 3]);
  return {
    parent: field(4),
    session: field(6),
    startedAt: field(22),
    isInForeground: field(5) === field(8),
    // Fields 14 and 15 are the processor time, in clock ticks.
    isJustForked: (field(9) & forkedWithoutExec) !== 0 && fields[0] !== "S" && field(14) + field(15) < 2,
    // Running means several threads (field 20), or no zombie and some memory (field 23). Kernel threads have no memory.
    // A process whose first thread has ended looks like a zombie, although its other threads run.
    isRunning: field(20) > 1 || (fields[0] !== "Z" && field(23) > 0),
  };
}

/** The `startedAt` of a process, or 0 if it cannot be read. */
export const startOf = (pid: number): number => (hasProc ? statOf(pid) : fromPs(pid)?.[0])?.startedAt ?? 0;

/** The session of this process, as `ProcessEntry` counts it. */
export const ownSession = (): number | undefined => (hasProc ? statOf("self") : fromPs(process.pid)?.[0])?.session;

/** A process's name and id for messages, such as `sleep (4711)`. */
export function describeProcess(pid: number): string {
  const name = unlessFailed(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"))?.split("\0", 1)[0] ?? "";
  return `${name.replaceAll(/\p{Cc}/gu, " ").slice(0, 80) || "a process"} (${pid})`;
}

/** Whether the terminal sends Ctrl-C to the group of this process. True if that cannot be read. */
export const isInForeground = (): boolean => statOf("self")?.isInForeground ?? true;

/** True if the process has hardly run since its `fork`. A server that has forked itself soon sleeps or works. */
export const isJustForked = (pid: number): boolean => statOf(pid)?.isJustForked ?? false;

/** The environment with which a process started. Undefined if it cannot be read, as for another user's process. */
export const variablesOf = (pid: number): string | undefined =>
  hasProc ? unlessFailed(() => readFileSync(`/proc/${pid}/environ`, "latin1")) : undefined;

/** Turns any error into undefined, because a process can end at any moment, or belong to another user. */
export function unlessFailed<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
