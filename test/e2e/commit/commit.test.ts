/** "Commit or abort" of the guide to decisions: runs `scenarios.py` with the example, and with mistakes that it must catch. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startSingle, type Single } from "../../../src/launcher/single.ts";
import { hasProgram } from "../../support/missing.ts";

const root = resolve(import.meta.dirname, "../../..");
const examples = join(root, "examples/python");

const mutants = [
  {
    mistake: "the state of a new transaction has a ttl, and no instant",
    file: "commit.py",
    right: '"expires": last_begin(id)}',
    wrong: '"ttl": MAY_BEGIN}',
    scenario: "coordinator_wakes_after_forgetting",
  },
  {
    mistake: "a missing record counts as undecided",
    file: "commit.py",
    right: '"version": {"equal": 1}',
    wrong: '"version": {"less": 2}',
    scenario: "slow_coordinator",
  },
  {
    mistake: "an outcome expires while its ID can still begin",
    file: "commit.py",
    right: "max(last_begin(id), (now + KEEP) * 1000)",
    wrong: "(now + KEEP) * 1000",
    scenario: "clock_far_ahead",
  },
  {
    mistake: "one confirmation closes a transaction",
    file: "commit.py",
    right: "all(confirmed)",
    wrong: "any(confirmed)",
    scenario: "participant_down_for_a_week",
  },
  {
    mistake: "a participant prepares what it has aborted",
    file: "participant.py",
    right: 'case "unknown", "prepare"',
    wrong: 'case "unknown" | "aborted", "prepare"',
    scenario: "coordinator_wakes_after_forgetting",
  },
];

describe.skipIf(!hasProgram("python3"))("commit.py", () => {
  let synod: Single;
  beforeAll(async () => {
    synod = await startSingle({ dataDir: null, port: 0, entry: join(root, "workers/testing/server.ts") });
  });
  afterAll(async () => synod.stop());

  /** Rejects with Python's report if a scenario fails. */
  async function runScenarios(programs: string, ...names: readonly string[]): Promise<string> {
    const env = { PATH: process.env["PATH"], PYTHONPATH: programs, SYNOD_URL: synod.url };
    const words = ["-B", join(import.meta.dirname, "scenarios.py"), ...names];
    return (await promisify(execFile)("python3", words, { env })).stderr;
  }

  it("keeps one outcome through lost responses, crashes, pauses and a long outage of a participant", async () => {
    expect(await runScenarios(examples)).toMatch(/Ran 8 tests.*\n\nOK\n$/);
  });

  it.each(mutants)("the scenarios fail if $mistake", async ({ file, right, wrong, scenario }) => {
    const programs = mkdtempSync(join(tmpdir(), "synod-commit-"));
    onTestFinished(() => rmSync(programs, { recursive: true, force: true }));
    cpSync(examples, programs, { recursive: true });
    writeFileSync(join(programs, file), readFileSync(join(examples, file), "utf8").replace(right, wrong));
    await expect(runScenarios(programs, `Scenarios.test_${scenario}`)).rejects.toThrow("AssertionError");
  });
});
