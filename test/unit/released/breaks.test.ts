/** Each listed break has its row in the changelog, and each correction changes a recorded response. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { version } from "../../../src/support/version.ts";
import { breaks, changedResponses } from "../../releases/recorded/breaks.ts";
import { correctionsOf, idleCorrections } from "../../releases/recorded/correct.ts";
import { corrections } from "../../releases/recorded/corrections.ts";
import { readRecording } from "../../releases/recorded/recording.ts";
import { setsOf } from "../../releases/recorded/stored-sets.ts";
import { lastRelease, released } from "../../releases/recorded/versions.ts";

/** The column "What you wrote" of the current version's tables of breaks. */
function rowsOfChangelog(): readonly string[] {
  const changelog = readFileSync(new URL("../../../CHANGELOG.md", import.meta.url), "utf8");
  const section = changelog.split(/^## /m).find((text) => text.startsWith(`${version}\n`)) ?? "";
  return section.match(/(?<=^\| )(?!What you wrote ).*?(?= \| )/gm) ?? [];
}

it("each break has one row in the changelog, and no row has two entries", () => {
  const rows = rowsOfChangelog();
  const found = breaks.map(({ row }) => ({ row, matches: rows.filter((text) => text.includes(row)) }));

  expect(found.filter(({ matches }) => matches.length !== 1)).toEqual([]);
  expect(new Set(found.flatMap(({ matches }) => matches)).size).toBe(breaks.length);
});

it("each break changes a response or a program of the last release", () => {
  expect(
    breaks.filter(({ responses = [], edits = [], flags = [] }) => [...responses, ...edits, ...flags].length === 0),
  ).toEqual([]);
  expect(idleCorrections(changedResponses, [readRecording(lastRelease, "api")])).toEqual([]);
});

it("each correction changes a response about stored data", () => {
  const used = released.flatMap((release) => {
    const own = correctionsOf(release, corrections);
    const recordings = setsOf(release).map((name) => readRecording(release, name));
    const idle = idleCorrections(own, recordings);
    return own.filter((correction) => !idle.includes(correction));
  });
  expect(corrections.filter((correction) => !used.includes(correction))).toEqual([]);
});
