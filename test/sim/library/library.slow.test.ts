/** The real client library against a simulated cluster. `npm run sim -- --mode library` runs more seeds. */
import { expect, it } from "vitest";
import { exercise, runSeed } from "../exercise.ts";
import { linkFaults } from "./link.ts";
import { storedCodes, unstoredCodes } from "./workloads/refusals.ts";

/** What must have happened at least once in all runs together. */
const happened = [
  ...linkFaults,
  ...["elections", "keys", "locks", "jobs", "watches", "registrations", "leases"].map((name) => `workload-${name}`),
  "stream-reset",
  "stream-closed",
  "stream-silent",
  "process-stopped",
  "process-asleep",
  "process-died",
  "process-clock-set",
  "majority-down",
  "right-lost",
  "signal-read-after-pause",
  "write-refused-after-break",
  "write-not-applied",
  "unknown-with-effect",
  "unknown-without-effect",
  "candidate-left",
  "leader-observed",
  "batch-partly-applied",
  "watch-continued",
  "watch-reset",
  "registration-lost",
  "lease-state-confirmed",
  "checkpoints-checked",
  "fenced-job-checked",
  "job-timed-out",
  "job-cancelled",
  "stopping-job-checked",
];

it("[G1] [G2] [G3] [G4] [G5] [G6] [G7] [G8] [G9] hold while links, proxies, processes and regions fail", async () => {
  const { missing } = await exercise([1, 3, 4, 5, 6, 12, 14, 17, 18, 37, 56], happened, () => ({ library: true }), 200);
  expect(missing).toEqual([]);
});

it("[G6] [G7] [G12] [G13] hold for concurrent calls that share requests", async () => {
  const shared = ["puts-shared", "gets-shared", "jobs-shared", "ended-call-replaced"];
  const kinds = [...shared, "call-withdrawn", "invalid-call", "get-checked", "unknown-with-effect"];
  const { missing } = await exercise(
    [9, 19],
    kinds,
    () => ({ library: true }),
    200,
    (seed) => seed % 10 === 9,
  );
  expect(missing).toEqual([]);
});

const lostBefore = [...unstoredCodes, ...storedCodes].map((code) => `lost-before-${code}`);

it.each([
  ["[G6] [G7] hold if a refusal follows a lost attempt", 48, [...lostBefore, "doubled-write-excused"]],
  ["[V6] [V7] hold for counters", 28, ["add-applied", "add-refused", "transfer-applied", "transfer-refused"]],
  ["[G7] [G12] hold for decisions", 88, ["proposals-shared", "proposal-won", "proposal-lost", "decision-awaited"]],
  ["[G20] [G21] hold for once", 68, ["result-computed", "result-shared", "work-failed", "once-failed"]],
])("%s", async (_, first, kinds) => {
  const fits = (seed: number): boolean => seed % 100 === first;
  expect((await exercise([first], kinds, () => ({ library: true }), 2_000, fits)).missing).toEqual([]);
});

it("the same seed gives the same run, to the last response", async () => {
  for (const seed of [3, 7])
    expect(await runSeed(seed, { library: true })).toEqual(await runSeed(seed, { library: true }));
});
