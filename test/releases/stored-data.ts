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
import type { Release } from "./recorded/versions.ts";

const root = resolve(import.meta.dirname, "../..");

/** Defines a test for each set of data that these releases have stored. */
export function testStoredData(versions: readonly Release[]): void {
  let stopServing: () => Promise<void> = async () => undefined;

  beforeAll(async () => {
    stopServing = await serveChecked();
  });
  afterAll(async () => stopServing());

  describe.each(versions)("what %s stored", (version) => {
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
}
