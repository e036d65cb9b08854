/** Sets up runs for the tests of their rows. */
import { expect } from "vitest";
import { allOf } from "../../../../../src/store/engine/keys/ranges.ts";
import { jobName } from "../../../../../src/store/jobs/storage/keys.ts";
import { storedText } from "../../../../../src/store/jobs/storage/record.ts";
import { resultKey, runKey, stepKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import type { Entry } from "../../../../../src/store/shared/entry.ts";
import { jobPrefixes } from "../../../../../src/store/shared/key-space.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { prefixRange } from "../../../../../src/store/shared/transaction.ts";
import { revision, type Revision } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { done } from "../../../../support/store/job-driver.ts";
import { queue, workflow } from "../../../../support/store/workflow-driver.ts";
import { Schedules, target } from "../schedules/driver.ts";
import { text } from "../stored.ts";

export const { jobRulesOf040, rulesOf050 } = logSemantics;
export const spaces = ["run-counts", "run", "run-contents", "schedule", "unique-run"] as const;
export const first = { workflow, run: jobName(revision(3), 0) };
const large = "é".repeat(limits.jobs.runRowBytes / 2);

export const storeOf = (semantics: number): Schedules =>
  Object.assign(new Schedules({ limits: { endedJobs: 1, backupPageRows: 2, snapshotPageRows: 8 } }), {
    semantics,
  }).define({
    slice: { queue },
    encode: { queue, each: "input", key: "id", after: ["slice"] },
  });

type Action = (flows: Schedules) => unknown;
const finish =
  (result: unknown): Action =>
  (flows) =>
    flows.end(flows.tasks(1)[0], done(result));

/** Records grow and shrink, and at the end the first run is deleted. */
export const actions: readonly Action[] = [
  (flows) => expect(flows.start([{ id: "ä" }, { id: 2 }, { id: 3 }], "clé")).toEqual(first),
  (flows) => flows.put({ target: { ...target, name: "other" } }),
  finish(large),
  finish(large),
  finish(large),
  finish("small"),
  (flows) => flows.put({ target: { ...target, name: "other", data: text(5000) } }),
  (flows) => flows.send({ type: "retry", ...first, from: "slice" }),
  finish("again"),
  (flows) => flows.put({ target: { ...target, name: "other" } }),
  (flows) => flows.runUntil(flows.now + 3_600_000),
  (flows) => flows.work(),
  (flows) => flows.start([]),
  (flows) => (flows.work(), expect(flows.run(first)).toBeNull()),
];

export function after(count: number, semantics: number = rulesOf050): Schedules {
  const flows = storeOf(semantics);
  for (const action of actions.slice(0, count)) action(flows);
  return flows;
}

/** All records, read as gateways do: by pages, and by a transaction. */
export function seen({ store }: Schedules, at: Revision = store.revision): readonly string[] {
  const entries: Entry[] = [];
  for (const prefix of spaces.map((space) => jobPrefixes[space])) {
    for (let [last, more] = [prefix, true]; more;) {
      const page = store.list({ prefix, after: last, limit: 4, maxBytes: 6000, revision: at });
      if (page.type !== "page") throw new Error(page.type);
      entries.push(...page.entries);
      [last, more] = [page.entries.at(-1)?.key ?? last, page.more];
    }
  }
  const keys = [runKey(first), resultKey(first, "slice")].map((key) => ({ key, end: null }));
  const success = [...keys, prefixRange(stepKey(first, ""))].map(
    (range) => ({ type: "range", query: { ...allOf(range), revision: at } }) as const,
  );
  const read = store.readTransaction({ compares: [], success, failure: [] });
  if (typeof read === "string") throw new Error(read);
  entries.push(...read.responses.flatMap((one) => (one.type === "range" ? one.entries : [])));
  return entries.map(({ key, modRevision, value }) => `${key} ${modRevision} ${storedText(value)}`);
}
