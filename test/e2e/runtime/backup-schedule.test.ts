/** Scheduled backups with real objects and Miniflare's R2. Each test names its namespaces, and sets the gateway's clock. */
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { messagesOf } from "../../../src/support/text/warnings.ts";
import { encodeManifest } from "../../../src/backup/manifest.ts";
import { finishedManifest } from "../../../src/backup/read.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { limits } from "../../../src/support/limits.ts";
import { backupWarnings, restoreWarnings } from "../../../workers/features/status/routes/backup.ts";
import type { StatusJson } from "../../../workers/features/status/routes/schema.ts";
import { lookAtNamespace } from "../../../workers/features/status/routes/status.ts";
import { contextOf } from "../../../workers/arrival.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { BucketArchive } from "../../../workers/features/backup/bucket.ts";
import { backupStatusOf as statusOfRecord, noteBackup } from "../../../workers/features/backup/records.ts";
import { backUpAll, scheduledNamespaces } from "../../../workers/features/backup/schedule.ts";
import { addNamespace } from "../../../workers/features/tokens/namespaces.ts";
import { changeRecords, inNamespace, putRecord } from "../../../workers/replica-client/system.ts";
import { freshNamespace, get, jsonIn, put, send, until } from "../../runtime/api.ts";
import { contextWith } from "../../runtime/contexts.ts";

const day = 86_400_000;
const bucket = env.BACKUPS as R2Bucket;
const archive = new BucketArchive(bucket);

async function written(): Promise<string> {
  const ns = freshNamespace();
  await put(`${ns}/kv/k`, "v");
  return ns.slice("/ns/".length);
}

const start = Date.now() - 100 * day;
const runOn = async (days: number, names: readonly string[], changes: Partial<RequestContext> = {}, to = archive) =>
  backUpAll({ ...contextWith((real) => real), clock: () => start + days * day, ...changes }, to, names, 7 * day);
const namesOf = async (name: string) => (await archive.names(name)).toSorted();

it("skips an unchanged namespace, and notices a write, a lease and a decision", async () => {
  const name = await written();
  expect((await runOn(0, [name])).written).toEqual([name]);
  const calls = archive.calls;
  expect((await runOn(1, [name])).unchanged).toEqual([name]);
  expect(archive.calls - calls).toBe(2);
  const changes = [
    ["PUT", "kv/k", "w"],
    ["POST", "leases", '{"ttl":600}'],
    ["PUT", "decisions/d", "x"],
  ] as const;
  for (const [at, [method, path, body]] of changes.entries()) {
    const response = await send(method, `/ns/${name}/${path}`, {
      headers: { "content-type": "application/json" },
      body,
    });
    expect([response.ok, (await runOn(2 + at, [name])).written]).toEqual([true, [name]]);
  }
  expect((await runOn(5, [name])).unchanged).toEqual([name]);
  expect(await jsonIn(await get(`/ns/${name}/backups`))).toEqual({ bucket: true, backups: await namesOf(name) });
  expect(await namesOf(name)).toHaveLength(4);
});

it("[Y15] does not take a backup of another history for current, although its revision is equal", async () => {
  const namespace = await written();
  await runOn(0, [namespace]);
  const place = { namespace, name: (await namesOf(namespace))[0] ?? "" };
  const manifest = { ...(await finishedManifest(archive, place)), history: "0123456789ab" };
  await archive.write(place, "manifest.json", await encodeManifest(manifest));
  expect((await runOn(1, [namespace])).written).toEqual([namespace]);
});

it("[Y11] deletes old backups only while a newer one matches its checksums", async () => {
  const name = await written();
  await runOn(0, [name]);
  await put(`/ns/${name}/kv/k`, "w");
  await runOn(7, [name]);
  const [oldest = "", damaged = ""] = await namesOf(name);
  await bucket.put(`${name}/${damaged}/00001.jsonl.gz`, "rubbish");
  const corrupting = new BucketArchive(bucket);
  corrupting.write = async (place, file, bytes) =>
    archive.write(place, file, file.endsWith(".gz") ? bytes.toReversed() : bytes);
  expect((await runOn(7.1, [name], {}, corrupting)).failed).toEqual([
    { namespace: name, message: "00001.jsonl.gz does not match its checksum" },
  ]);
  expect(await namesOf(name)).toEqual([oldest, damaged]);
  // A run first records a provisional failure, which the status can show until the replica has the last record.
  const statusWhere = async (isExpected: (warnings: string) => boolean) =>
    until("the record", async () => {
      const status = await (
        await get(`/ns/${name}/status`)
      ).json<{ backup: { failure: unknown } | null; warnings: string[] }>();
      return status.backup !== null && isExpected(status.warnings.join()) ? status : null;
    });
  const failing = await statusWhere((warnings) => /the scheduled backup of .* failed: 00001/.test(warnings));
  expect(failing.backup).toMatchObject({ last: { time: start + 7 * day, revision: 3, by: "schedule" } });
  expect((await runOn(7.2, [name])).written).toEqual([name]);
  expect((await statusWhere((warnings) => !warnings.includes("failed"))).backup?.failure).toBeNull();
  expect((await bucket.list({ prefix: `${name}/${oldest}` })).objects).toEqual([]);
  expect(await namesOf(name)).toHaveLength(2);
});

it.each([
  ["another history", "0123456789ab", 2],
  ["no history and a higher revision", undefined, 9],
])("[Y11] keeps the last backup with %s until the namespace is restored", async (_, history, revision) => {
  const namespace = await written();
  for (const days of [0, 1]) {
    await runOn(days, [namespace]);
    const place = { namespace, name: (await namesOf(namespace))[days] ?? "" };
    const manifest = { ...(await finishedManifest(archive, place)), history, revision };
    await archive.write(place, "manifest.json", await encodeManifest(manifest));
  }
  const [, last] = await namesOf(namespace);
  for (const days of [9, 20]) await runOn(days, [namespace]);
  expect(await namesOf(namespace)).toEqual([last, expect.any(String)]);

  const post = async (method: string, path: string, json: object) => {
    const init = { headers: { "content-type": "application/json" }, body: JSON.stringify(json) };
    expect((await send(method, `/ns/${namespace}/restore/staged/r${path}`, init)).status).toBe(200);
  };
  await post("PUT", "", { revision, logTime: 0, replace: true });
  await post("POST", "/finish", { pages: 0 });
  await runOn(21, [namespace]);
  expect(await namesOf(namespace)).not.toContain(last);
});

it("repeats a call that R2 fails once, and reports one that it keeps failing", async () => {
  const [name, failed] = [await written(), new Set<string>()];
  const faulty = (fails: (method: string) => boolean): BucketArchive => {
    const call =
      (method: "list" | "get" | "put" | "delete") =>
      async (...args: readonly unknown[]): Promise<unknown> => {
        if (fails(method)) throw new Error(`${method}: We encountered an internal error. Please try again. (10001)`);
        return Reflect.apply(bucket[method], bucket, args);
      };
    return new BucketArchive({
      list: call("list"),
      get: call("get"),
      put: call("put"),
      delete: call("delete"),
    } as R2Bucket);
  };
  const broken = faulty((method) => method === "list");
  expect((await runOn(0, [name], {}, broken)).failed[0]?.message).toContain("10001");
  expect(broken.calls).toBe(limits.backup.backupAttempts);
  const shaky = faulty((method) => failed.size < failed.add(method).size);
  expect([(await runOn(1, [name], {}, shaky)).written, failed.size]).toEqual([[name], 3]);
});

it("writes an unchanged namespace again before its only backup is deleted", async () => {
  const name = await written();
  await runOn(0, [name]);
  const before = await namesOf(name);
  expect((await runOn(8, [name])).written).toEqual([name]);
  expect((await namesOf(name)).map((one) => before.includes(one))).toEqual([false]);
});

it.each(["calls", "time"])(
  "leaves namespaces to the next run when its %s run out, which begins with them",
  async (limit) => {
    const names = [await written(), await written()];
    const afterOne = (): Partial<RequestContext> => {
      const calls = archive.calls;
      const hasBegun = (): boolean => archive.calls > calls;
      return limit === "calls"
        ? { callsLeft: () => (hasBegun() ? 139 : 1000) }
        : { now: () => Date.now() + (hasBegun() ? limits.backup.scheduledBackupsMs + 1 : 0) };
    };
    expect(await runOn(0, names, afterOne())).toMatchObject({ written: [names[0]], postponed: [names[1]] });
    expect(await runOn(1, names, afterOne())).toMatchObject({ written: [names[1]], postponed: [names[0]] });
  },
);

/** The calls of a run in which each namespace needs this many, which are counted when its backups are listed. */
function runWithCosts(days: number, costs: ReadonlyMap<string, number>): ReturnType<typeof runOn> {
  let left = 1000;
  const charging = new BucketArchive(bucket);
  charging.names = async (name) => {
    left -= costs.get(name) ?? 0;
    return archive.names(name);
  };
  return runOn(days, [...costs.keys()], { callsLeft: () => left }, charging);
}

it("a large namespace for which the small ones have left too few calls goes first in the next run", async () => {
  const [small, large] = [await written(), await written()];
  const costs = new Map([
    [small, 400],
    [large, 880],
  ]);
  expect(await runWithCosts(0, costs)).toMatchObject({ written: [small], postponed: [large], failed: [] });
  expect(await runWithCosts(1, costs)).toMatchObject({ written: [large], postponed: [small], failed: [] });
});

it("a namespace that is too large for any run does not keep the others from their backups", async () => {
  const [huge, small] = [await written(), await written()];
  const costs = new Map([
    [huge, 2000],
    [small, 10],
  ]);
  expect(await runWithCosts(0, costs)).toMatchObject({ failed: [{ namespace: huge }], postponed: [small] });
  expect(await runWithCosts(1, costs)).toMatchObject({ written: [small], postponed: [huge] });
  expect(await runWithCosts(2, costs)).toMatchObject({ failed: [{ namespace: huge }] });
});

it("a namespace during whose backup the platform has ended the run does not stay first", async () => {
  const names = [await written(), await written()];
  const [reached, hanging] = [Promise.withResolvers<void>(), new BucketArchive(bucket)];
  hanging.names = async () => {
    reached.resolve();
    return new Promise(() => undefined);
  };
  void runOn(0, names, {}, hanging);
  await reached.promise;
  expect((await runOn(1, names)).written).toEqual(names.toReversed());
});

it("lists and deletes beyond the first page of the bucket", async () => {
  const name = freshNamespace().slice("/ns/".length);
  for (const key of ["a/1", "b/1", "c/1", "c/2", "c/3"]) await bucket.put(`${name}/${key}`, "");
  const inSmallPages = new BucketArchive({
    list: async (options: R2ListOptions) => bucket.list({ ...options, limit: 2 }),
    delete: async (keys: string | string[]) => bucket.delete(keys),
  } as R2Bucket);
  expect(await inSmallPages.names(name)).toEqual(["a", "b", "c"]);
  await inSmallPages.remove({ namespace: name, name: "c" });
  expect(await archive.names(name)).toEqual(["a", "b"]);
});

it("fails before the platform does if one backup needs too many calls", async () => {
  const { failed } = await runOn(0, [await written()], { callsLeft: () => limits.gateway.reservedCalls - 1 });
  expect(failed).toMatchObject([{ message: "the run has used its calls: raise SYNOD_SUBREQUESTS" }]);
});

it("an attempt that has not ended within the platform's time has failed", () => {
  const failureAt = (now: number) => statusOfRecord({ attempt: { time: 5 } }, now).failure;
  expect([failureAt(5 + limits.backup.cronRunMs), failureAt(6 + limits.backup.cronRunMs)?.time]).toEqual([null, 5]);
});

it("a failure is shown until there is a later good backup", () => {
  const failureWith = (time: number) =>
    statusOfRecord({ last: { time, revision: 2, by: "command" }, attempt: { time: 5, failure: "full" } }, 9).failure;
  expect([failureWith(5), failureWith(6)]).toEqual([{ time: 5, message: "full" }, null]);
});

it("/status warns if the schedule has stopped", () => {
  const warningsAt = (now: number, by: "schedule" | "command") =>
    messagesOf(backupWarnings(statusOfRecord({ last: { time: 0, revision: 2, by } }, now)));
  const late = limits.backup.overdueBackupMs + 1;
  expect([warningsAt(late - 1, "schedule"), warningsAt(late, "command")]).toEqual([[], []]);
  expect(warningsAt(late, "schedule")).toEqual([expect.stringContaining("check the cron trigger")]);
});

it("/status still warns of a stopped schedule after a backup by command, until the trigger runs again", async () => {
  const name = await written();
  const warningsAfter = async (by: string): Promise<string> =>
    until("the record", async () => {
      const { backup, warnings } = await (await get(`/ns/${name}/status`)).json<StatusJson>();
      return backup?.last?.by === by ? { text: warnings.join() } : null;
    }).then(({ text }) => text);
  await runOn(0, [name]);
  expect(await warningsAfter("schedule")).toContain("check the cron trigger");
  const context = inNamespace(
    contextWith((real) => real),
    name,
  );
  await noteBackup(context, { last: { time: start + 99.5 * day, revision: 2, by: "command" } });
  expect(await warningsAfter("command")).toContain("check the cron trigger");
  expect(await (await get(`/ns/${name}/attention`)).text()).toContain("check the cron trigger");
  const { status: withoutBucket } = await lookAtNamespace(context, {}, false);
  expect(withoutBucket.backup?.last?.by).toBe("command");
  expect(withoutBucket.warnings.join()).not.toContain("cron trigger");
  await runOn(100, [name]);
  expect(await warningsAfter("schedule")).not.toContain("cron trigger");
});

it("/status warns of a restore that most replicas have not finished", () => {
  const restoring = { restoring: "r" };
  expect(messagesOf(restoreWarnings([restoring, {}, {}], "default"))).toEqual([]);
  expect(messagesOf(restoreWarnings([restoring, restoring, {}], "default"))).toEqual([
    expect.stringContaining("has not finished"),
  ]);
});

it("passes over a listed namespace that never had data here", async () => {
  const name = freshNamespace().slice("/ns/".length);
  expect([await runOn(0, [name]), await namesOf(name)]).toMatchObject([{ unchanged: [name], failed: [] }, []]);
});

it("keeps the old backups of a namespace that has lost all its data", async () => {
  const name = freshNamespace().slice("/ns/".length);
  await bucket.put(`${name}/20200101T000000.000Z-7/manifest.json`, "{}");
  expect((await runOn(0, [name])).failed).toMatchObject([{ message: "the namespace has lost its data" }]);
  expect(await namesOf(name)).toEqual(["20200101T000000.000Z-7"]);
});

it("[Y20] omits a deleted namespace but saves its mark, and says what to do if it is listed", async () => {
  const name = await written();
  expect((await send("DELETE", `/namespaces/${name}?confirm=${name}`)).status).toBe(200);
  const context = contextOf(new Request("http://127.0.0.1/"), env, { waitUntil: () => undefined });
  // A gateway may still be adding the name when the deletion ends.
  await addNamespace(context, name);
  const names = await scheduledNamespaces(context);
  expect(names).toContain("_system");
  expect(names).not.toContain(name);
  expect(await backUpAll(context, archive, [name], day)).toMatchObject({ written: [], failed: [] });
  // A deletion that was interrupted before its last step has left no mark.
  await changeRecords(context, [], [putRecord(systemKey("namespace", name), {})]);
  for (let run = 0; run < 3; run += 1)
    expect((await backUpAll(context, archive, [name], day)).failed[0]?.message).toContain(
      `synod namespace delete ${name}`,
    );
});
