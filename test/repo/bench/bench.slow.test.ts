/** Checks that a minimal `npm run bench -- http` measures all systems and cleans up. Asserts no figures. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Report } from "../../../bench/run.ts";
import { processesNaming } from "../../support/processes/launched.ts";
import { hasProgram } from "../../support/missing.ts";

const installed = hasProgram("wrk") && hasProgram("etcd", "etcd-server");

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "synod-bench-test-"));
});

afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

/** Everything it makes is under `directory`, which is in the command line of every process it starts. */
function bench(...flags: readonly string[]): {
  interrupt: () => void;
  ended: Promise<number | null>;
  said: () => string;
} {
  const main = resolve(import.meta.dirname, "../../../bench/main.ts");
  const child = spawn(process.execPath, [main, "http", "--quick", ...flags], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, TMPDIR: directory },
  });
  let printed = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (bytes: Buffer) => (printed += bytes.toString()));
  const ended = once(child, "close").then(([code]) => code as number | null);
  return { interrupt: () => void child.kill("SIGINT"), ended, said: () => printed };
}

describe.skipIf(!installed)("npm run bench", () => {
  it("measures Synod and etcd, and leaves no process and no file", async () => {
    const json = join(directory, "rounds.json");
    const { ended, said } = bench("--only", "decisions,pipeline,events", "--watchers", "6", "--json", json);
    expect([await ended, said()]).toEqual([0, expect.stringContaining("| decisions | 1 |")]);
    const { ratios = [] } = JSON.parse(readFileSync(json, "utf8")) as Report;
    expect(ratios.filter(({ ratio }) => ratio > 0).map(({ load, clients }) => `${load}: ${clients}`)).toEqual([
      "decisions: 1",
      "decisions: 63",
      "puts in a pipeline (etcd: in batches): 1",
      "events to watchers: 6",
    ]);
    expect(processesNaming(directory)).toEqual([]);
    expect(readdirSync(directory)).toEqual(["rounds.json"]);
  });

  it("leaves nothing behind when it is interrupted", async () => {
    const { ended, interrupt, said } = bench("--only", "puts");
    await expect.poll(said).toContain("warm-up ...");
    expect(processesNaming(directory).length).toBeGreaterThan(6);
    interrupt();
    expect(await ended).toBe(1);
    expect(processesNaming(directory)).toEqual([]);
    expect(readdirSync(directory)).toEqual([]);
  });
});
