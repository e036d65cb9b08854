/** The files in which recorded answers are kept: one request a line, as JSON. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isObject, memberOf, textIn, type Json } from "./json.ts";
import { common, steady } from "./patterns.ts";
import { folderOf } from "./versions.ts";

/** By request. */
export type Recording = ReadonlyMap<string, Json>;

const fileOf = (version: string, name: string): string => join(folderOf(version), `${name}.jsonl`);

/** @param runs what several runs of the same requests were answered. */
export function recordingOf(runs: readonly ReadonlyMap<string, Json>[]): Recording {
  const names = [...(runs[0]?.keys() ?? [])].toSorted();
  return new Map(names.map((name) => [name, common(runs.map((run) => plain(name, run.get(name) ?? null)))]));
}

const ofSharedToken = /^shared token:|: sharedToken,/;

/**
 * The revision of `_system` counts the namespaces and the secrets that were used, so it depends on all other requests.
 * That of an app depends on when its replica stores the declarations.
 */
function withoutRevisions(request: string, answer: Json): Json {
  const changesTokens = request.startsWith("tokens:") || ofSharedToken.test(request);
  const revisions = changesTokens ? /"(revision|modRevision)":\d+/g : /"(revision)":\d+/g;
  const text = JSON.stringify(answer)
    .replaceAll(revisions, '"$1":"~number"')
    .replaceAll(/"synod-revision":"\d+"/g, '"synod-revision":"~digits"')
    .replaceAll(/"etag":"\\"\d+\\""/g, '"etag":"~string"');
  return JSON.parse(text) as Json;
}

/** Compares only the parts of an error text that clients depend on. */
function plain(request: string, given: Json): Json {
  const revisionsVary =
    /(^|[:,] )tokens[:,]|^app[a-z-]*:|: (app|expiring),/.test(request) || ofSharedToken.test(request);
  const answer = revisionsVary ? withoutRevisions(request, given) : given;
  const isError = Number(memberOf(answer, "status")) >= 400;
  // The headers of an empty claim depend on how recently the queue had jobs.
  const isEmptyClaim = JSON.stringify(memberOf(answer, "body")).startsWith('{"jobs":[],"lease"');
  const members = isObject(answer) ? Object.entries(isEmptyClaim ? { ...answer, headers: {} } : answer) : [];
  return Object.fromEntries(
    members.map(([name, value]) => [name, steady(value, name === "body" && isError ? "text" : name)]),
  );
}

export function writeRecording(version: string, name: string, recording: Recording): void {
  const lines = [...recording].map(([request, answer]) =>
    JSON.stringify({ request, ...(isObject(answer) ? answer : {}) }),
  );
  writeFileSync(fileOf(version, name), `${lines.join("\n")}\n`);
}

export function readRecording(version: string, name: string): Recording {
  const lines = readFileSync(fileOf(version, name), "utf8").trimEnd().split("\n");
  return new Map(
    lines.map((line) => {
      const entry = JSON.parse(line) as Json;
      const { request: _, ...answer } = isObject(entry) ? entry : {};
      return [textIn(entry, "request"), answer];
    }),
  );
}
