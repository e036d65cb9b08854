/** Which entries of `/proc` a listing reads. The tests supply the files. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { describe, expect, it, vi } from "vitest";
import { runningProcesses } from "../../../src/program/processes/table.ts";

const statText = (parent: number, memory: number): string =>
  `0 (name) S ${parent} 0 0 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 13 ${memory} 0`;

/** Process 3 is a child of process 2, and process 4 is an ordinary one. A kernel thread has no memory. */
function listing(memory: number): { readonly pids: readonly number[] | undefined; readonly read: readonly unknown[] } {
  const files: Readonly<Record<string, string>> = {
    "/proc/2/stat": statText(0, memory),
    "/proc/2/task/2/children": "3 ",
    "/proc/3/stat": statText(2, memory),
    "/proc/4/stat": statText(1, 4096),
  };
  const list = vi.spyOn(fs, "readdirSync").mockReturnValue(["2", "3", "4"] as never);
  const read = vi.spyOn(fs, "readFileSync").mockImplementation((path) => files[path as string] ?? "");
  syncBuiltinESMExports();
  try {
    return { pids: runningProcesses()?.map(({ pid }) => pid), read: read.mock.calls.map(([path]) => path) };
  } finally {
    list.mockRestore();
    read.mockRestore();
    syncBuiltinESMExports();
  }
}

describe.runIf(process.platform === "linux")("a listing of processes", () => {
  it("does not read the kernel's threads", () => {
    const { pids, read } = listing(0);
    expect(pids).toEqual([4]);
    expect(read).not.toContain("/proc/3/stat");
  });

  it("has the children of process 2 in a container", () => {
    expect(listing(4096).pids).toEqual([2, 3, 4]);
  });
});
