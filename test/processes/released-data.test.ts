/**
 * The current code reads all data that released versions stored: keys, history, leases, locks with queues, elections,
 * decisions, services, checks, outcomes, sessions, jobs, runs, schedules and a trimmed log. Two sets are from a process
 * that was killed under load, and one from a cluster with a lagging region. From 0.3.0 on, one set has API tokens and
 * changed regions, and one is a backup that the current command restores. From 0.4.0 on, a set and a backup have
 * counters, rate limits, keys with a ttl, results of `once` and declared queues. From 0.5.0 on, a further set and
 * its backup have what `stored-expiring.ts` lists.
 */
import { resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readArchive } from "../released/archive.ts";
import { correctionsOf } from "../released/correct.ts";
import { corrections } from "../released/corrections.ts";
import { open } from "../released/opened.ts";
import { readRecording } from "../released/recording.ts";
import { reportOn } from "../released/report.ts";
import { readSet, serveChecked, setOf, setsOf } from "../released/stored-sets.ts";
import { released } from "../released/versions.ts";

const root = resolve(import.meta.dirname, "../..");
let stopServing: () => Promise<void> = async () => undefined;

beforeAll(async () => {
  stopServing = await serveChecked();
});
afterAll(async () => stopServing());

describe.each(released)("what %s stored", (version) => {
  it.each(setsOf(version))("is read in full: %s", async (name) => {
    const archive = readArchive(version, name);
    const synod = await open(root, setOf(name).shape, archive);
    try {
      const observed = await readSet(name, synod, archive.notes);
      const report = reportOn(readRecording(version, name), observed, correctionsOf(version, corrections));
      expect(report.join("\n")).toBe("");
    } finally {
      await synod.stop();
    }
  });
});
