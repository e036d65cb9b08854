/** Scheduled backups of 200 tenants in workerd, and their restore into a new deployment. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { backupName } from "../../../src/backup/archive.ts";
import { limits } from "../../../src/support/limits.ts";
import { commandFixture } from "./fixture.ts";
import { deployWithBucket, rootToken, type WithBucket } from "./with-bucket.ts";

const { directory, run } = commandFixture();
const tenants = Array.from({ length: 200 }, (_, at) => `tenant-${String(at).padStart(3, "0")}`);
const slowly = { interval: 500, timeout: 600_000 };

/** Repeats a request that has timed out on a busy machine. @param line a method and a path. */
async function send({ url }: WithBucket, line: string, body: string | null = null, token = rootToken) {
  const [method = "", path = ""] = line.split(" ");
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(url + path, { method, headers, body });
    const text = await response.text();
    if (response.status !== 503 || attempt === 10) return { status: response.status, text };
  }
}

async function listed(deployment: WithBucket): Promise<readonly string[]> {
  const { text } = await send(deployment, "GET /namespaces?limit=1000");
  return (JSON.parse(text) as { namespaces: { name: string }[] }).namespaces.map(({ name }) => name);
}

async function signUp(deployment: WithBucket, names: readonly string[]): Promise<void> {
  for (const name of names) await send(deployment, `PUT /ns/${name}/kv/owner`, `data of ${name}`);
  await expect.poll(async () => listed(deployment), slowly).toEqual(expect.arrayContaining([...names]));
}

async function newToken(deployment: WithBucket, name: string): Promise<string> {
  const rules = [{ ns: "*", on: "keys", may: ["read"] }];
  const { text } = await send(deployment, "POST /tokens", JSON.stringify({ name, rules }));
  return (JSON.parse(text) as { secret: string }).secret;
}

async function remove(deployment: WithBucket, name: string): Promise<void> {
  await expect
    .poll(async () => (await send(deployment, `DELETE /namespaces/${name}?confirm=${name}`)).status)
    .toBe(200);
}

const manifests = async (deployment: WithBucket, prefix: string): Promise<readonly string[]> =>
  (await deployment.files(prefix)).filter((key) => key.endsWith("/manifest.json"));

it("[Y21] one run saves 200 tenants, and a killed run loses none of them", { timeout: 1_800_000 }, async () => {
  // Every backup is old at once, so each run replaces all of them.
  const old = await deployWithBucket(directory, "old", { SYNOD_SUBREQUESTS: "10000", SYNOD_BACKUP_DAYS: "1e-9" });
  await signUp(old, ["deleted-before", "deleted-during"]);
  const kept = await newToken(old, "kept");
  const revoked = await newToken(old, "revoked");
  expect(await old.cron()).toBe("ok");
  const [withRevokedToken] = await manifests(old, "_system/");
  await send(old, "DELETE /tokens/revoked");
  await remove(old, "deleted-before");
  await signUp(old, tenants);

  const running = old.cron();
  await expect.poll(async () => manifests(old, "tenant-000/"), slowly).toHaveLength(1);
  expect(await manifests(old, "_system/")).not.toContain(withRevokedToken);
  await remove(old, "deleted-during");
  expect(await running).toBe("ok");
  const saved = await manifests(old, "tenant-");
  expect(saved.map((key) => key.split("/")[0])).toEqual(tenants);

  const killed = old.cron().catch(() => "killed");
  await expect.poll(async () => manifests(old, "tenant-005/"), slowly).not.toEqual([saved[5]]);
  await old.kill();
  expect(await killed).toBe("killed");

  const fresh = await deployWithBucket(directory, "fresh");
  expect(await listed(fresh)).toEqual([]);
  const options = { url: fresh.url, env: { SYNOD_TOKEN: rootToken } };
  let restore = await run(["restore", "--stored", "--all"], options);
  // After a timeout, a second run restores the remaining namespaces.
  if (restore.code === 3) restore = await run(["restore", "--stored", "--all"], options);
  expect(restore.code, restore.stderr).toBe(0);
  expect(await listed(fresh)).toEqual(tenants);
  for (const name of tenants)
    expect((await send(fresh, `GET /ns/${name}/kv/owner`, null, kept)).text).toContain(`data of ${name}`);
  expect((await send(fresh, "GET /ns/tenant-000/kv/owner", null, revoked)).status).toBe(401);
  expect((await send(fresh, "GET /ns/deleted-before/kv/owner")).status).toBe(404);
});

it("[Y21] calls to the bucket count as subrequests", async () => {
  const ownDirectory = mkdtempSync(join(directory, "few-calls-"));
  const deployment = await deployWithBucket(ownDirectory, "few-calls", { SYNOD_SUBREQUESTS: "200" });
  await signUp(deployment, ["first", "second"]);
  // Deleting these backups leaves too few calls for another namespace.
  for (let time = 0; time < limits.backup.deletedBackupsPerRun; time += 1)
    await deployment.addEmptyFile(`first/${backupName(time, 1)}/manifest.json`);
  expect(await deployment.cron()).toBe("ok");
  expect(await manifests(deployment, "second/")).toEqual([]);
});
