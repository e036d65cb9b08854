/** Applies the logs that version 0.2.0 wrote, and compares the result with the tables that it left. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { hasTable } from "../../../src/support/storage/sql.ts";
import { readArchive, unpack } from "../../releases/recorded/archive.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { done, Jobs } from "../../support/store/job-driver.ts";
import { copyOf, keysIn } from "../store/jobs/stored.ts";

/** The replicas that have jobs, and their whole log. */
function replicasIn(name: string): readonly Jobs[] {
  const archive = readArchive("0.2.0", name);
  const directory = mkdtempSync(join(tmpdir(), "synod-logs-"));
  unpack(archive, directory);
  const all = archive.files
    .filter(({ path }) => path.endsWith(".sqlite"))
    .map(({ path }) => new NodeSql(join(directory, path)));
  onTestFinished(() => {
    for (const sql of all) sql.close();
    rmSync(directory, { recursive: true });
  });
  const stores = all.filter((sql) => hasTable(sql, "job_order")).map((sql) => new Jobs({}, sql));
  return stores.filter((jobs) => keysIn(jobs, "job") > 0 && jobs.store.firstKeptSlot === 1);
}

it.for(["jobs", "killed-workers"])("[J26] the log of %s gives the keys and outcomes that 0.2.0 stored", (name) => {
  const [stored] = replicasIn(name);
  if (stored === undefined) throw new Error("no replica has jobs");
  const replayed = new Jobs();
  for (const { value } of stored.sql.all("SELECT value FROM batches ORDER BY slot")) replayed.applyText(String(value));
  expect(replayed.store.digest()).toBe(stored.store.digest());
  const changes = ({ sql }: Jobs) => sql.all("SELECT slot, revision, changes FROM batches ORDER BY slot");
  expect(changes(replayed)).toEqual(changes(stored));

  // After the upgrade, the replica with the old tables goes on as one does that has loaded a snapshot.
  const loaded = copyOf(stored);
  const queue = String(stored.sql.all("SELECT lease FROM lease_keys WHERE lease LIKE 'jobs/%'")[0]?.["lease"]).split(
    "/",
  )[1];
  const both = [stored, loaded].map((jobs) => {
    Object.assign(jobs, { queue, now: jobs.store.logTime + 2 * 86_400_000 }).upgrade();
    const claimed: string[] = [];
    for (jobs.expire(), jobs.now += 3_600_000; jobs.state.waiting > 0;) {
      const { jobs: names, token } = jobs.claim(100);
      expect(names).not.toEqual([]);
      for (const job of names) jobs.report(job, token, done());
      claimed.push(...names);
    }
    return [claimed, jobs.state.running, jobs.sql.all("SELECT * FROM job_rows")];
  });
  expect(both[0]).toEqual(both[1]);
  expect(both[0]).toMatchObject([expect.arrayContaining([expect.any(String)]), 0, expect.anything()]);
  copyOf(stored);
});
