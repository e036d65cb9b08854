/** Whether a process counts as a daemon while its shell still prepares it. The tests supply the files of `/proc`. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, it, vi } from "vitest";
import { isDetached } from "../../../src/program/processes/detached.ts";

const entry = { pid: 4711, parent: 1, session: 4700, startedAt: 1 };

/** The process of `sleep 9 >log &` ignores SIGINT and SIGQUIT, and redirects its output, after so many reads. */
function isDetachedIfPreparedAfter(reads: number): boolean {
  let done = 0;
  const isPrepared = (): boolean => (done += 1) > reads;
  const read = vi
    .spyOn(fs, "readFileSync")
    .mockImplementation((path) => (path === "/proc/4711/status" ? `SigIgn:\t${isPrepared() ? "06" : "00"}\n` : ""));
  const link = vi
    .spyOn(fs, "readlinkSync")
    .mockImplementation((path) => (path === "/proc/4711/fd/1" && isPrepared() ? "/log" : "pipe:[1]"));
  syncBuiltinESMExports();
  try {
    return isDetached(entry, entry.session);
  } finally {
    read.mockRestore();
    link.mockRestore();
    syncBuiltinESMExports();
  }
}

it.each([0, 1, 2])("a background process is no daemon if its shell prepares it after %i reads", (reads) => {
  expect(isDetachedIfPreparedAfter(reads)).toBe(false);
});
