/** Tells which processes have detached from their program on purpose, as a daemon does. */
import { readFileSync, readlinkSync } from "node:fs";
import { constants } from "node:os";
import { isJustForked, unlessFailed, variablesOf, type ProcessEntry } from "./table.ts";

/**
 * True after `setsid` or `nohup`. Also true if that cannot be found out, because killing a daemon is the worse mistake.
 * @param programSession the session in which the program was started.
 */
export function isDetached({ pid, session }: ProcessEntry, programSession: number | undefined): boolean {
  if (session !== programSession) return true;
  // A shell sets the signals of `command &` between `fork` and `exec`. So this is read before them.
  const mayLackSignals = isJustForked(pid);
  const status = unlessFailed(() => readFileSync(`/proc/${pid}/status`, "latin1"));
  if (status === undefined) return true;
  const has = (field: "SigIgn" | "SigCgt", signal: "SIGHUP" | "SIGQUIT"): boolean => {
    const lowBits = new RegExp(`^${field}:\\s*\\w*(\\w{2})$`, "m").exec(status)?.[1] ?? "0";
    return (Number.parseInt(lowBits, 16) & (1 << (constants.signals[signal] - 1))) !== 0;
  };
  if (has("SigIgn", "SIGHUP")) return true;
  // A shell's `&` makes a process ignore SIGQUIT. If it still does, it has not reset its signals. It would then still
  // ignore SIGHUP after `nohup`, so it was not started with `nohup`.
  if (has("SigIgn", "SIGQUIT") && !has("SigCgt", "SIGHUP")) return false;
  // It is too early to tell. The process stays in the tree, and the next listing asks again.
  if (mayLackSignals) return false;
  // Signals prove nothing here: Node resets them, and many servers handle SIGHUP. So look for `nohup` in the variable
  // `_`, which bash sets, or for redirected output.
  return /(^|\0)_=[^\0]*\bnohup\0/.test(variablesOf(pid) ?? "") || writesToOwnFile(pid);
}

function writesToOwnFile(pid: number): boolean {
  const [its = "", ours] = [pid, "self"].map((one) => unlessFailed(() => readlinkSync(`/proc/${one}/fd/1`)));
  return its.startsWith("/") && its !== ours;
}
