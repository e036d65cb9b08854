/** The current code opens the data, and restores the backups, that released versions left. `stored-sets.ts` lists them. */
import { resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readArchive } from "./recorded/archive.ts";
import { correctionsOf } from "./recorded/correct.ts";
import { corrections } from "./recorded/corrections.ts";
import { open } from "./recorded/opened.ts";
import { readRecording } from "./recorded/recording.ts";
import { reportOn } from "./recorded/report.ts";
import { readSet, serveChecked, setOf, setsOf } from "./recorded/stored-sets.ts";
import { oldestAndLatest, released } from "./recorded/versions.ts";

const root = resolve(import.meta.dirname, "../..");
let stopServing: () => Promise<void> = async () => undefined;

beforeAll(async () => {
  stopServing = await serveChecked();
});
afterAll(async () => stopServing());

describe.each(released)("what %s stored", (version) => {
  const options = { tags: oldestAndLatest(released).includes(version) ? [] : "repeat" };

  it.each(setsOf(version))("is read in full: %s", options, async (name) => {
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
