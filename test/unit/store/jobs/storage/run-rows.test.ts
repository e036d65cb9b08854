/** Compares a store that has runs and schedules as rows with one that has them as the keys of semantics 7. */
import { expect, it } from "vitest";
import { dueSchedules } from "../../../../../src/planning/due-schedules.ts";
import { startOf } from "../../../../../src/store/engine/history/events.ts";
import { ReplacedRows } from "../../../../../src/store/jobs/storage/replaced-rows.ts";
import { runKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import { inSpace, jobPrefixes } from "../../../../../src/store/shared/key-space.ts";
import { revision, type Revision } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { workflow } from "../../../../support/store/workflow-driver.ts";
import { backUp, commandsOf, restore, step } from "../../restore/driver.ts";
import type { Schedules } from "../schedules/driver.ts";
import { copyOf, keysIn } from "../stored.ts";
import { jobRulesOf040, rulesOf050, spaces, first, storeOf, actions, after, seen } from "./run-rows-fixture.ts";

const keysOf = (flows: Schedules): readonly number[] => spaces.map((space) => keysIn(flows, space));

it("[J89] records are keys before semantics 8, and from then on only if they are large", () => {
  expect(keysOf(after(2, jobRulesOf040))).toEqual([1, 1, 4, 1, 1]);
  expect(keysOf(after(2))).toEqual([0, 0, 0, 0, 0]);
  // The large result is in the part, in the result of its step, and in the text that the next jobs share.
  expect(keysOf(after(3))).toEqual([0, 0, 3, 0, 0]);
});

it("[J89] a firing that was planned before the upgrade applies once", () => {
  const flows = storeOf(jobRulesOf040).put();
  const plans = dueSchedules(flows.store, (flows.now += 3_600_000));
  flows.upgrade().propose([...plans, ...plans]);
  expect([flows.record?.started, keysIn(flows, "schedule")]).toEqual([1, 0]);
});

it.for([jobRulesOf040, rulesOf050])("[J89] a watch sees the end of a run that began with semantics %i", (semantics) => {
  const flows = after(5, semantics).upgrade();
  const query = {
    range: { key: runKey(first), end: null },
    from: startOf(flows.store.revision + 1),
    puts: true,
    deletes: true,
    previous: false,
  };
  const watched = () => flows.store.events(query, { events: 9, bytes: 1e6, changes: 1e6 });
  expect(watched()).toMatchObject({ events: [] });
  flows.work();
  expect(watched()).toMatchObject({ events: [{ type: "put" }] });
});

it.for([0, 4])("[J90] a read at a recent revision sees the records of then (upgrade at step %i)", (upgradeAt) => {
  const flows = after(upgradeAt, jobRulesOf040).upgrade();
  const past = new Map<Revision, readonly string[]>();
  for (const action of actions.slice(upgradeAt)) {
    past.set(flows.store.revision, seen(flows));
    action(flows);
  }
  for (const [at, records] of past) expect(seen(flows, at)).toEqual(records);
});

it("[J90] a page of an earlier revision is full although newer rows precede its own", () => {
  const flows = after(1);
  const listing = { prefix: jobPrefixes["unique-run"], limit: 1, maxBytes: 6000, revision: flows.store.revision };
  const page = flows.store.list(listing);
  for (const key of ["a", "b"]) flows.start([{ id: 1 }], key);
  expect(flows.store.list(listing)).toEqual(page);
});

it("[J90] a replica forgets the oldest replaced rows", () => {
  const replaced = new ReplacedRows(revision(1));
  const [key, value] = [runKey(first), "x".repeat(limits.jobs.replacedRowCharacters / 2)];
  for (let mod = 1; mod <= 6; mod += 1) replaced.add(key, revision(mod + 1), { mod: revision(mod), value });
  const found = [3, 4, 5, 7].map((at) => replaced.at({ key, end: null }, revision(at)).get(key)?.mod);
  expect(found).toEqual([3, 4, 5, undefined]);
  expect(replaced.oldestRevision).toBe(3);
});

it("[L7] a snapshot has the runs of its revision, although they continue", () => {
  const [flows, rest] = [after(4), actions.slice(4, 10)];
  copyOf(flows, () => rest.splice(0, 3).forEach((action) => action(flows)));
  expect(rest).toEqual([]);
});

it.for([jobRulesOf040, rulesOf050])(
  "[J91] a backup has each record once, and restores with semantics %i",
  (semantics) => {
    const [source, rest] = [after(2), actions.slice(2, 10)];
    const records = seen(source);
    const backup = backUp(source, () => rest.shift()?.(source));
    const lines = backup.pages.flat().map((line) => JSON.stringify(line));
    expect(lines).toEqual([...new Set(lines)]);
    const restored = restore(storeOf(semantics), backup);
    expect(seen(restored)).toEqual(records);
    restored.work();
    restored.runUntil(restored.now + 3_600_000);
    expect([restored.run(first)?.state, restored.record?.started]).toEqual(["done", 1]);
  },
);

it("[J91] a restore refuses a run in the form of a row", () => {
  const flows = storeOf(jobRulesOf040);
  // The reader of backups refuses such a line too, so the row is encoded here.
  const rows = [["j", inSpace("run-counts", workflow), 2, "{}"]];
  const commands = commandsOf({ revision: revision(2), time: flows.now, pages: [[]] }).map((command) =>
    command.type === "rows" ? { ...command, rows } : command,
  );
  expect(commands.map((command) => step(flows, command))).toEqual(["ok", "invalid-rows", "not-running"]);
});
