/** An older Node is imitated by its version, because the check comes before any other code. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-older-node-"));
afterAll(() => rmSync(directory, { recursive: true }));
const required = Number(manifest.engines.node.replace(">=", ""));

/** @returns the exit code and all output of a command line whose Node has this version. */
function runOn(major: number, line: string): readonly [number | null, string] {
  const imitation = join(directory, `${major}.cjs`);
  writeFileSync(imitation, `Object.defineProperty(process.versions, "node", { value: "${major}.0.0" });`);
  const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(imitation)}` };
  const { status, stdout, stderr } = spawnSync(line, {
    shell: true,
    cwd: root,
    env,
    encoding: "utf8",
    timeout: 60_000,
  });
  return [status, stdout + stderr];
}

it.each([
  manifest.scripts.start,
  manifest.scripts.prepare,
  "node dist/synod.js start",
  "node dist/testing.js",
  "node dist/testing.cjs",
])("%s stops with one sentence", (line) => {
  expect(runOn(required - 1, line)).toEqual([
    1,
    `synod: this needs Node ${required} or newer, but runs on Node ${required - 1}.0.0\n`,
  ]);
});

it("a Node with a longer number passes", () => {
  expect(runOn(100, "node dist/synod.js --version")).toEqual([0, `${manifest.version}\n`]);
});
