/** A lockfile with a host would send every later installation to the registry of the machine that wrote it. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../../..");

it("no lockfile names the host of a registry", () => {
  const listed = execFileSync("git", ["ls-files", "*package-lock.json"], { cwd: root, encoding: "utf8" });
  const lockfiles = listed.trim().split("\n");
  expect(lockfiles).toContain("test/package/platforms/apps/astro/package-lock.json");
  expect(lockfiles.filter((path) => /"resolved": "https?:/.test(readFileSync(join(root, path), "utf8")))).toEqual([]);
});
