/** Which processes get a signal when the system reuses their ids. The tests supply the listing, and no signal is sent. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import type { runningProcesses } from "../../../src/program/processes/table.ts";
import { ProcessTree } from "../../../src/program/processes/tree.ts";

const table = {
  runningProcesses: vi.fn<typeof runningProcesses>(),
  variablesOf: (pid: number) => (pid === marked[0] ? "TREE=mark" : "A=1"),
};

type Row = readonly [pid: number, parent: number, session: number, startedAt: number];

const root: Row = [100, 50, 100, 7];
/** It has the mark, and a session of its own. */
const marked: Row = [110, 1, 110, 8];
let tree: ProcessTree;

beforeEach(() => {
  vi.spyOn(process, "kill").mockReturnValue(true);
  tree = new ProcessTree({ mark: "mark", pid: 100, startedAt: 7 }, table);
});
afterEach(() => void vi.restoreAllMocks());

function signalled(...rows: readonly Row[]): readonly number[] {
  const entries = rows.map(([pid, parent, session, startedAt]) => ({ pid, parent, session, startedAt }));
  table.runningProcesses.mockReturnValue(entries);
  return tree.signal("SIGTERM");
}

it("spares a process that has the id of a former one", () => {
  expect(signalled(root, [101, 100, 101, 8])).toEqual([100, 101]);
  expect(signalled(root, [101, 1, 101, 90], [102, 101, 101, 91])).toEqual([100]);
});

it("spares a session whose leader has the id of the program", () => {
  expect(signalled(marked, [100, 1, 100, 90], [101, 100, 100, 91])).toEqual([110]);
});

it("keeps the program's session until it is empty, and then spares a session with its id", () => {
  expect(signalled(marked, [101, 1, 100, 9])).toEqual([110, 101]);
  expect(tree.root.pid).toBe(100);
  expect(signalled(marked)).toEqual([110]);
  expect(signalled(marked, [102, 1, 100, 90])).toEqual([110]);
  expect(tree.root).toEqual({ mark: "mark", startedAt: 7 });
});

it("finds the program although its start could not be read", () => {
  tree = new ProcessTree({ mark: "mark", pid: 100, startedAt: 0 }, table);
  expect(signalled(root)).toEqual([100]);
});

it("signals a parent before a child of the same clock tick", () => {
  expect(signalled(root, [1000, 999, 100, 8], [999, 100, 100, 8])).toEqual([100, 999, 1000]);
});

it("without a listing, signals the program only until it has ended", () => {
  table.runningProcesses.mockReturnValue(undefined);
  expect(tree.signal("SIGTERM")).toEqual([100]);
  tree.markRootEnded();
  expect(tree.signal("SIGKILL")).toEqual([]);
});

it.each([
  ["SIGTERM", "/pid 100 /t /f\n"],
  ["SIGKILL", "/pid 100 /t /f\n"],
  ["SIGINT", ""],
] as const)("on Windows, imitated, %s asks taskkill for %j", (signal, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-windows-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const log = join(folder, "log");
  writeFileSync(join(folder, "C\\System32\\taskkill.exe"), `#!/bin/sh\necho "$@" > '${log}'`, { mode: 0o755 });
  vi.stubEnv("SystemRoot", join(folder, "C"));
  vi.spyOn(process, "platform", "get").mockReturnValue("win32");
  table.runningProcesses.mockReturnValue(undefined);

  expect(tree.signal(signal)).toEqual([100]);
  expect(existsSync(log) ? readFileSync(log, "utf8") : "").toBe(expected);
});
