/** The keeper removes a temporary data directory, which contains its own lock file. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { keeperProgram } from "../../../src/launcher/programs.ts";

/** Imitates Windows on Linux: there are no abstract sockets, and a directory with an open file cannot be removed. */
const asOnWindows = `
  import fs from "node:fs";
  import { syncBuiltinESMExports } from "node:module";
  Object.defineProperty(process, "platform", { value: "win32" });
  const remove = fs.rmSync;
  fs.rmSync = (directory, options) => {
    const links = fs.readdirSync("/proc/self/fd").map((fd) => "/proc/self/fd/" + fd).filter(fs.existsSync);
    if (links.some((link) => fs.readlinkSync(link).startsWith(directory))) throw new Error("EBUSY");
    remove(directory, options);
  };
  syncBuiltinESMExports();
`;

it.runIf(existsSync("/proc/self"))("closes the lock file before it removes the directory", () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-keeper-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const preload = `--import=data:text/javascript,${encodeURIComponent(asOnWindows)}`;
  const args = ["--no-warnings", preload, keeperProgram, join(directory, "lock")];
  const ended = spawnSync(process.execPath, args, { input: `${JSON.stringify(directory)}\n`, encoding: "utf8" });
  expect(ended).toMatchObject({ status: 0, stdout: "locked\n", stderr: "" });
  expect(existsSync(directory)).toBe(false);
});
