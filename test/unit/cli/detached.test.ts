/** Whether a process counts as a daemon while its shell still prepares it. The tests supply the files of `/proc`. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { describe, expect, it, vi } from "vitest";
import { isDetached } from "../../../src/program/processes/detached.ts";

interface State {
  readonly state: "R" | "S";
  readonly hasCalledExec: boolean;
  /** A mask, in which SIGINT and SIGQUIT are 06. */
  readonly ignored: string;
  readonly output: string;
  readonly ticks?: number;
}

const entry = { pid: 4711, parent: 1, session: 4700, startedAt: 1 };
const forked: State = { state: "R", hasCalledExec: false, ignored: "00", output: "pipe:[1]" };
const prepared: State = { state: "S", hasCalledExec: true, ignored: "06", output: "/log" };

/** The process has the state `before` for so many reads of its files, and then `after`. */
function isDetachedWith(before: State, reads = Infinity, after = before): boolean {
  let done = 0;
  const next = (): State => ((done += 1) > reads ? after : before);
  const read = vi.spyOn(fs, "readFileSync").mockImplementation((path) => {
    const { state, hasCalledExec, ignored, ticks = 0 } = next();
    if (path === "/proc/4711/stat")
      return `4711 (sh) ${state} 1 4700 4700 0 -1 ${hasCalledExec ? 0 : 64} 0 0 0 0 ${ticks} 0`;
    return path === "/proc/4711/status" ? `SigIgn:\t${ignored}\n` : "";
  });
  const link = vi
    .spyOn(fs, "readlinkSync")
    .mockImplementation((path) => (path === "/proc/4711/fd/1" ? next().output : "pipe:[1]"));
  syncBuiltinESMExports();
  try {
    return isDetached(entry, entry.session);
  } finally {
    read.mockRestore();
    link.mockRestore();
    syncBuiltinESMExports();
  }
}

describe.runIf(process.platform === "linux")("a process that writes to a file", () => {
  it.each([0, 1, 2, 3, 4])("is no daemon if its shell prepares it after %i reads", (reads) => {
    expect(isDetachedWith(forked, reads, prepared), "sleep 9 >log &").toBe(false);
    expect(isDetachedWith({ ...forked, output: "/log" }, reads, prepared), "exec >log; sleep 9 &").toBe(false);
  });

  it.each<[string, State]>([
    ["is busy, and has reset its signals", { ...prepared, state: "R", ignored: "00" }],
    ["has forked itself, and waits", { ...forked, state: "S", output: "/log" }],
    ["has forked itself, and works", { ...forked, output: "/log", ticks: 2 }],
    ["has forked itself, and ignores SIGHUP", { ...forked, ignored: "01", output: "/log" }],
  ])("is a daemon if it %s", (_, state) => {
    expect(isDetachedWith(state)).toBe(true);
  });
});
