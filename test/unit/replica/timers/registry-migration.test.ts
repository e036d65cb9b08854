/**
 * S12, on the data of three replicas with a registry of format 1 (`stale-registry.data`). Its service `web` got:
 * - `sound` and `indexed`, with passing checks, and `maintained`, in maintenance with a ttl of an hour;
 * - `other-kind`, whose passing plain check became a ttl check, and `many-checks`, registered with 65 check ids in turn;
 * - `expired`, which ended before its passing ttl check, and `raced`, removed while its check `late` was registered.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import * as keys from "../../../../src/services/keys.ts";
import { findInstance } from "../../../../src/services/lookup.ts";
import type { CheckDefinition } from "../../../../src/services/model.ts";
import { agentRecord, decodeState } from "../../../../src/services/records.ts";
import { registerAll, renew } from "../../../../src/services/register.ts";
import { RegistryMigration } from "../../../../src/replica/timers/registry-migration.ts";
import type { Command, Operation } from "../../../../src/store/shared/command.ts";
import { serviceSpace } from "../../../../src/store/shared/key-space.ts";
import { Store } from "../../../../src/store/store.ts";
import { instant } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { readArchive, unpack } from "../../../releases/recorded/archive.ts";
import { NodeSql } from "../../../support/node-sql.ts";
import { checkOf, checks, refOf, recordOf, register } from "../../../support/store/service-examples.ts";
import { Driver } from "../../../support/store/driver.ts";
import { ReplicaHarness, members, read } from "../harness.ts";
import { Expiring } from "./expiring.ts";

const archive = readArchive("0.1.0", "stale-registry");
const random = seededRandom(1);
const [ttl] = checks;

function oldReplicas(): readonly [Driver, ...Driver[]] {
  const folder = mkdtempSync(join(tmpdir(), "synod-stale-registry-"));
  unpack(archive, folder);
  const files = archive.files.filter(({ path }) => /replica.[0-9a-f]+\.sqlite$/.test(path));
  const drivers = files.map(({ path }) => new Driver({}, new NodeSql(join(folder, path))));
  onTestFinished(() => {
    for (const { sql } of drivers) sql.close();
    rmSync(folder, { recursive: true });
  });
  for (const driver of drivers) {
    driver.sql.all("PRAGMA synchronous = OFF");
    driver.now = driver.store.logTime;
  }
  const [first, ...others] = drivers;
  if (first === undefined) throw new Error("the archive has no replica");
  return [first, ...others];
}

/** One event at a replica. */
function step(migration: RegistryMigration, driver: Driver, isUpgraded = true) {
  driver.now += limits.services.repairPauseMs;
  const now = instant(driver.now);
  const wakes: number[] = [];
  const commands = migration.dueCommands({ now, logNow: now, wakeBy: (at) => void wakes.push(at) }, () => isUpgraded);
  return { commands, wakes };
}

/** Starts a replica, and applies what it proposes until it sets no timer. @returns the batches. */
function migrate(driver: Driver, isUpgraded = true): readonly (readonly Command[])[] {
  driver.store = new Store(driver.sql);
  const migration = new RegistryMigration(driver.store, random);
  const batches = [];
  for (;;) {
    const { commands, wakes } = step(migration, driver, isUpgraded);
    if (wakes.length === 0) return batches;
    if (commands.length === 0) continue;
    batches.push(commands);
    driver.apply(...commands);
  }
}

const web = (name: string) => refOf("web", name);
const statusOf = ({ store }: Driver, name: string) =>
  findInstance(store, keys.agentNode, web(name).instance).instance?.status;
const registration = (name: string, own: readonly CheckDefinition[]): Operation =>
  register({ ref: web(name), record: recordOf({ checks: own }), initial: {}, indexed: false });
const orphan = (name: string): Operation => ({
  type: "put",
  key: keys.stateKey(web(name), checkOf("c")),
  value: utf8('{"status":"passing","output":""}'),
  condition: { type: "always" },
});

function storedChecks({ store }: Driver): readonly string[] {
  const page = store.list({ prefix: serviceSpace, limit: 1000, maxBytes: limits.requests.pageBytes });
  return (page.type === "page" ? page.entries : []).flatMap(({ key, value }) => {
    const found = keys.indexEntryOf(key, value) ?? keys.serviceKeyOf(key);
    return found !== null && "check" in found ? [`${found.ref.instance} ${found.check}`] : [];
  });
}

it("[S12] deletes what belongs to no registration, and nothing else", () => {
  const [driver] = oldReplicas();
  const stale = ["expired beat", "other-kind beat", "many-checks check-0", "raced late"];
  expect(storedChecks(driver)).toEqual(expect.arrayContaining(stale));
  expect(driver.one(renew(web("raced")))).toMatchObject({ type: "renewed" });
  migrate(driver);
  expect(storedChecks(driver)).toEqual([
    "indexed named",
    "indexed named",
    "maintained _service_maintenance:maintained",
    "many-checks check-64",
    "sound beat",
    "sound manual",
  ]);
  expect(driver.one(renew(web("raced")))).toMatchObject({ why: "lease-not-found" });
  driver.one(registration("expired", [ttl]));
  const statuses = ["sound", "indexed", "many-checks", "other-kind", "expired"].map((name) => statusOf(driver, name));
  expect(statuses).toEqual(["passing", "passing", "passing", "critical", "critical"]);
});

it("[S12] records format 4 after the last pass, and not for the data of a snapshot", () => {
  const [driver] = oldReplicas();
  const recorded = () => driver.sql.all("SELECT number FROM formats WHERE kind = 'registry'");
  migrate(driver, false);
  expect(recorded()).toEqual([]);
  migrate(driver);
  expect(recorded()).toEqual([{ number: 4 }]);
  driver.store.beginLoad();
  expect(recorded()).toEqual([]);
});

it("does not open a store whose registry has a newer format", () => {
  const driver = new Driver();
  driver.one(registration("sound", []));
  driver.sql.all("INSERT INTO formats VALUES ('registry', 99, '9.0.0')");
  expect(() => new Store(driver.sql)).toThrow(/registry has storage format 99.*Run Synod 9.0.0/);
});

it("[L2] changes a store only through the log, and replicas that all propose it stay equal", () => {
  const drivers = oldReplicas();
  const [first] = drivers;
  const before = first.store.digest();
  const proposals = drivers.map((driver) => step(new RegistryMigration(driver.store, random), driver).commands);
  expect(drivers.map(({ store }) => store.digest())).toEqual([before, before, before]);
  const revisions = proposals.map((commands) => {
    for (const driver of drivers) driver.apply(...commands);
    return first.store.revision;
  });
  expect(new Set(revisions).size).toBe(1);
  expect(migrate(first)).toEqual([]);
  expect(new Set(drivers.map(({ store }) => store.digest())).size).toBe(1);
});

it("[S12] a late repair keeps the state of an instance that has registered since", () => {
  const [driver] = oldReplicas();
  const { commands } = step(new RegistryMigration(driver.store, random), driver);
  // The same state is not written again, so only the instance has changed.
  const state = decodeState(driver.store.get(keys.stateKey(web("expired"), ttl.check))?.value ?? new Uint8Array());
  const initial = state === null ? {} : { [ttl.check]: state };
  driver.one(register({ ref: web("expired"), record: recordOf({ checks: [ttl] }), initial, indexed: false }));
  driver.apply(...commands);
  expect(storedChecks(driver)).toContain("expired beat");
});

it("[S12] old maintenance outlasts the lease that it was tied to", () => {
  const [driver] = oldReplicas();
  new Expiring(null, driver).ringAll();
  expect(statusOf(driver, "maintained")).toBeUndefined();
  driver.one(registration("maintained", []));
  expect(statusOf(driver, "maintained")).toBe("critical");
});

it("[S12] marks a check that format 1 has for the shared node, so it still counts after the next start", () => {
  const [driver] = oldReplicas();
  const check = { definition: checks[4], state: { status: "critical", output: "" } } as const;
  driver.one(registerAll({ node: keys.agentNode, checks: [check] }));
  driver.sql.all("DELETE FROM store_meta WHERE name = 'semantics'");
  migrate(driver);
  driver.store = new Store(driver.sql);
  expect([driver.store.registryFormat.originalRevision, statusOf(driver, "sound")]).toEqual([0, "critical"]);
});

it("goes page by page, and is repeated at each start until all replicas are upgraded", () => {
  const driver = new Driver();
  const many = Array.from({ length: limits.services.repairPageKeys + 1 }, (_, at) => orphan(`gone-${at}`));
  driver.apply(...[...many, registration("sound", [])].map((one) => driver.command(one)));
  expect(migrate(driver, false).map(({ length }) => length)).toEqual([limits.services.repairPageKeys, 1]);
  driver.one(orphan("by-an-old-gateway"));
  expect(migrate(driver)).toHaveLength(1);
  driver.one(orphan("never-read"));
  expect(migrate(driver)).toEqual([]);
});

it("sets no timer without a majority, and proposes again when the log moves", () => {
  const driver = new Driver();
  driver.one(orphan("gone"));
  const migration = new RegistryMigration(driver.store, random);
  expect(step(migration, driver).commands).toHaveLength(1);
  driver.now += limits.log.writeMs;
  expect(step(migration, driver)).toEqual({ commands: [], wakes: [] });
  driver.apply();
  expect(step(migration, driver).commands).toHaveLength(1);
});

it("[S12] is proposed by a replica without a client", () => {
  const [harness, driver] = [new ReplicaHarness(random, members), new Driver()];
  harness.learn(driver.batch([driver.command(orphan("gone"))]));
  harness.acceptorsHaveNothing();
  expect(JSON.stringify(harness.sent)).toContain("repair/");
});

it.each([
  [1, false],
  [2, true],
])("[S12] with silent peers and a log of semantics %i, a replica records the format: %s", (semantics, isRecorded) => {
  const [harness, driver] = [new ReplicaHarness(random, members), new Driver()];
  driver.semantics = semantics;
  harness.now = driver.now;
  harness.learn(driver.batch([driver.command(registerAll({ node: keys.agentNode, record: agentRecord }))]));
  harness.ask(1, read);
  harness.acceptorsHaveNothing();
  expect(harness.store.registryFormat.isCurrent).toBe(isRecorded);
});
