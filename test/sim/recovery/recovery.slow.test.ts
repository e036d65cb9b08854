/** Recoveries with the real commands in simulated deployments. */
import { expect, it } from "vitest";
import { exercise, runSeed } from "../exercise.ts";
import { killPoints } from "./run.ts";
import { totalLossKinds } from "./total-loss.ts";

const kinds = [
  "lone-vote-against-backup",
  "decision-of-a-survivor",
  "write-of-only-a-survivor",
  "write-of-only-a-backup",
  "revoked-after-backup",
  "namespace-without-backup",
  "unlisted-namespace-recovered",
  "loss-with-1-of-3-left",
  "loss-with-2-of-5-left",
  "recover-succeeded",
  ...totalLossKinds,
  ...Object.keys(killPoints).map((point) => `killed-before-${point}`),
];

const seeds = [3, 5, 13, 19, 23, 37, 41, 43, 51, 59];
const isOdd = (seed: number): boolean => seed % 2 === 1;

it("[M18, Y6, Y8, Y13, Y16] a recovery keeps all that a backup or a survivor has, also if it is interrupted", async () => {
  const { missing } = await exercise(seeds, kinds, () => ({ restart: true }), 120, isOdd);
  expect(missing).toEqual([]);
});

it("a seed gives the same run, although the commands use real files", async () => {
  const [first, second] = [await runSeed(15, { restart: true }), await runSeed(15, { restart: true })];
  expect(second.traceHash).toBe(first.traceHash);
});
