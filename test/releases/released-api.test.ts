/**
 * The current code answers what the last release answered: the requests of `test/releases/recorded` are sent again and compared
 * with its recording. An intended change is an entry in `test/releases/recorded/breaks.ts`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { changedResponses } from "./recorded/breaks.ts";
import { launch, type Launched } from "./recorded/launch.ts";
import { playAll } from "./recorded/play.ts";
import { readRecording } from "./recorded/recording.ts";
import { reportOn, type Observed } from "./recorded/report.ts";
import { lastRelease } from "./recorded/versions.ts";

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-released-api-"));
let synod: Launched | null = null;
let observed: Observed = new Map();

beforeAll(async () => {
  const flags = ["--host", "127.0.0.1", "--regions", "wnam,enam,weur", "--checks", "public"];
  synod = await launch(root, join(directory, "data"), flags);
  observed = await playAll(synod.url);
}, 900_000);

afterAll(async () => {
  await synod?.stop();
  rmSync(directory, { recursive: true, force: true });
});

describe(`the answers of ${lastRelease}`, () => {
  const recording = readRecording(lastRelease, "api");
  const groups = [...new Set([...recording.keys()].map((request) => request.split(":", 1)[0] ?? ""))];

  it.each(groups)("stay: %s", (group) => {
    const ofGroup = new Map([...recording].filter(([request]) => request.startsWith(`${group}:`)));
    expect(reportOn(ofGroup, observed, changedResponses).join("\n")).toBe("");
  });
});
