/** Cron runs over many namespaces on virtual time: at the platform's limits, with crashes, and while a region hangs. */
import { createHash } from "node:crypto";
import { expect, it, onTestFinished } from "vitest";
import { messagesOf } from "../../../src/support/text/warnings.ts";
import { backupName } from "../../../src/backup/archive.ts";
import { limits } from "../../../src/support/limits.ts";
import { acceptorReport } from "../../../workers/features/backup/acceptor-report.ts";
import { backupRecords, failuresOf } from "../../../workers/features/backup/records.ts";
import { summaryWarnings } from "../../../workers/features/backup/summary.ts";
import { inNamespace } from "../../../workers/replica-client/system.ts";
import { lower } from "../../support/lower-limits.ts";
import { day, Tenants } from "./tenants.ts";

const pageBytes = 4_000;
const rules = [{ ns: "*", on: "keys", may: ["read"] }];

/** Stores more than a page, even after compression. */
async function enlarge(tenants: Tenants, names: readonly string[], kind = "kv"): Promise<void> {
  onTestFinished(lower({ backupPageBytes: pageBytes }));
  for (const id of ["a", "b", "c"]) {
    const value = createHash("shake256", { outputLength: 2_000 }).update(id).digest("base64");
    for (const name of names) await tenants.must(`PUT /ns/${name}/${kind}/${id}`, value);
  }
}

function addOldBackups({ names, bucket }: Tenants, count: number): void {
  for (const name of names)
    for (let at = 0; at < count; at += 1)
      bucket.files.set(`${name}/${backupName(at, 1)}/manifest.json`, Uint8Array.of());
}

/** Each transfer of a large file takes this long. @returns the most that have run at once. */
function slowLargeFiles({ bucket, deployment }: Tenants, ms: number): () => number {
  let [running, most] = [0, 0];
  bucket.onTransfer = async (_, bytes) => {
    if (bytes <= pageBytes) return;
    running += 1;
    most = Math.max(most, running);
    await deployment.sleep(ms);
    running -= 1;
  };
  return () => most;
}

/** From now on, the system namespace gets no message for longer than a request waits. */
function stallSystem({ deployment }: Tenants): void {
  const until = deployment.now + limits.gateway.gatewayMs + 1_000;
  deployment.fate = ({ to }) => (to.namespace === "_system" ? Math.max(0, until - deployment.now) : 0);
}

/** The namespaces whose last attempt has failed, or will count as failed. */
async function blamed({ deployment, gateway }: Tenants): Promise<readonly string[]> {
  const records = await deployment.until(backupRecords(gateway.context));
  return [...records].filter(([, record]) => failuresOf(record, Infinity) > 0).map(([name]) => name);
}

it("[Y21] every run saves the system namespace first, and the others take turns", async () => {
  const tenants = await Tenants.create(9);
  await tenants.must("POST /tokens", JSON.stringify({ name: "reader", rules }));
  const saved = new Set<string>();
  for (let round = 0; round < 3; round += 1) {
    const { written, postponed } = await tenants.run(230);
    expect(written[0], "the first backup").toBe("_system");
    expect(postponed).not.toEqual([]);
    for (const name of written) saved.add(name);
  }
  expect(saved).toEqual(new Set(["_system", ...tenants.names]));
});

it.each(["kv", "decisions"])("[Y22] namespaces with much data in %s are held one at a time", async (kind) => {
  const tenants = await Tenants.create(4);
  await enlarge(tenants, tenants.names, kind);
  const mostAtOnce = slowLargeFiles(tenants, 1_000);
  expect((await tenants.run()).written).toHaveLength(4);
  expect(mostAtOnce(), "large backups written at once").toBe(1);
  addOldBackups(tenants, 1);
  expect((await tenants.run()).unchanged).toHaveLength(4);
  expect(mostAtOnce(), "large backups verified at once").toBe(1);
});

it("[Y22] decisions are large if their copies together exceed a page, or if only a minority reports", async () => {
  const tenants = await Tenants.create(1);
  const { deployment, gateway } = tenants;
  const isLarge = async (): Promise<boolean> =>
    (await deployment.until(acceptorReport(inNamespace(gateway.context, "t00")))).isLarge;
  await tenants.must("PUT /ns/t00/decisions/d", "x".repeat(pageBytes / 2));
  expect(await isLarge(), "far below a page").toBe(false);
  deployment.fate = ({ to }) => (to.region === "wnam" ? 0 : "lost");
  expect(await isLarge(), "with one report").toBe(true);
  deployment.fate = () => 0;
  onTestFinished(lower({ backupPageBytes: pageBytes }));
  expect(await isLarge(), "three copies of half a page").toBe(true);
});

it("[Y22] a namespace counts its large decisions only with the lock", async () => {
  const tenants = await Tenants.create(3);
  await enlarge(tenants, ["t01", "t02"], "decisions");
  await tenants.run();
  // Without one acceptor's mark, the run must count. The namespace that lists first gets no reply, and keeps the lock.
  const listing = new Set<string>();
  tenants.deployment.fate = ({ port, to, message }) => {
    if (port === "acceptor-status" && to.region === "weur") return "lost";
    if (port !== "acceptor" || to.namespace === "t00" || !message.includes('"list"')) return 0;
    listing.add(to.namespace);
    return "lost";
  };
  void tenants.start();
  await tenants.deployment.pass(10_000);
  expect(listing.size, "the namespaces that list at once").toBe(1);
});

it("[Y11] the backups of a deleted namespace expire, but not those of a namespace that the list has lost", async () => {
  const tenants = await Tenants.create(2);
  const saved = async () => (await tenants.deployment.until(tenants.bucket.namespaces())).toSorted();
  await tenants.run();
  tenants.bucket.files.set("unlisted/20200101T000000.000Z-7/manifest.json", new Uint8Array());
  await tenants.must("DELETE /namespaces/t01?confirm=t01");
  tenants.clockAheadMs = 6 * day;
  await tenants.run();
  expect(await saved()).toEqual(["_system", "t00", "t01", "unlisted"]);
  tenants.clockAheadMs = 8 * day;
  await tenants.run();
  expect(await saved()).toEqual(["_system", "t00", "unlisted"]);
});

it("[Y11] a lock on the bucket fails no run, and keeps only the backups that it covers", async () => {
  const tenants = await Tenants.create(2);
  const { bucket, deployment } = tenants;
  await tenants.run();
  await tenants.must("DELETE /namespaces/t01?confirm=t01");
  addOldBackups(tenants, 2);
  const remove = bucket.remove.bind(bucket);
  bucket.remove = async (place) =>
    place.name === backupName(0, 1) ? remove(place) : Promise.reject(new Error("locked"));
  tenants.clockAheadMs = day;
  expect((await tenants.run()).failed).toEqual([]);
  expect(await blamed(tenants)).toEqual([]);
  for (const name of tenants.names)
    expect((await deployment.until(bucket.names(name))).toSorted()[0]).toBe(backupName(1, 1));
  expect(console.log).toHaveBeenCalledWith(expect.stringMatching(/not deleted.*t00.*locked/));

  await tenants.must("PUT /ns/t00/kv/k", "changed");
  bucket.write = async () => Promise.reject(new Error("locked"));
  expect((await tenants.run()).failed).toContainEqual({ namespace: "t00", message: "locked" });
});

it("[Y11] the last backup of an idle namespace stays for the whole time after its deletion", async () => {
  const tenants = await Tenants.create(1);
  const runOn = async (days: number): Promise<readonly string[]> => {
    tenants.clockAheadMs = days * day;
    await tenants.run();
    return tenants.deployment.until(tenants.bucket.names("t00"));
  };
  const backups = await runOn(0);
  expect(await runOn(6.9)).toEqual(backups);
  for (const _ of ["first", "repeated"]) await tenants.must("DELETE /namespaces/t00?confirm=t00");
  expect([await runOn(13), await runOn(14)]).toEqual([backups, []]);
});

it("[Y21] a large namespace is not blamed if the run's calls end during its backup", async () => {
  const tenants = await Tenants.create(2);
  await enlarge(tenants, ["t01"], "decisions");
  const { deployment, bucket } = tenants;
  deployment.fate = ({ to, message }) => {
    if (to.namespace === "t01" && message.includes('"backup"')) bucket.calls = 900;
    return 0;
  };
  expect((await tenants.run(1_000)).postponed).toEqual(["t01"]);
  expect(await blamed(tenants)).toEqual([]);
});

it("[Y22] a run that is ended blames only the large namespace that holds the lock", async () => {
  const tenants = await Tenants.create(5);
  await enlarge(tenants, ["t02", "t03"]);
  tenants.bucket.onTransfer = async (name) => (name === "t00" ? undefined : new Promise(() => undefined));
  void tenants.start();
  await tenants.deployment.pass(20_000);
  expect(await blamed(tenants), "the blamed namespaces").toEqual([expect.stringMatching(/t02|t03/)]);
});

it("[Y22] a namespace is saved although its snapshot expires while it waits for the lock", async () => {
  const tenants = await Tenants.create(3);
  await enlarge(tenants, ["t01", "t02"]);
  slowLargeFiles(tenants, limits.backup.backupUnreadMs);
  expect((await tenants.run()).written).toHaveLength(3);
});

it("[Y22] a namespace that gets the lock too late is postponed, and goes first in the next run", async () => {
  onTestFinished(lower({ scheduledBackupsMs: 10_000 }));
  const tenants = await Tenants.create(3);
  await enlarge(tenants, ["t01", "t02"]);
  slowLargeFiles(tenants, 10_000);
  const { postponed } = await tenants.run();
  expect(postponed).toHaveLength(1);
  expect(await blamed(tenants)).toEqual([]);
  expect(messagesOf(summaryWarnings(await tenants.summary()))).toEqual([expect.stringContaining("it ran out of time")]);
  expect((await tenants.run()).written).toEqual(postponed);
});

it("[Y23] the summary names a failed namespace, whose lock the others get", async () => {
  const tenants = await Tenants.create(3);
  await enlarge(tenants, ["t01", "t02"]);
  tenants.bucket.onTransfer = async (name) => {
    if (name === "t01") throw new Error("the bucket refuses the file");
  };
  expect((await tenants.run()).written).toEqual(["t00", "t02"]);
  expect(messagesOf(summaryWarnings(await tenants.summary()))).toEqual([
    expect.stringContaining("failed for t01: `synod status --namespace t01`"),
  ]);
});

it("[Y23] the summary counts the postponed namespaces, and its advice cures that", async () => {
  const tenants = await Tenants.create(16);
  await tenants.run(200);
  const summary = await tenants.summary();
  expect(summary.saved + summary.postponed.count, "the counted namespaces").toBe(16);
  expect(summary.postponed.names).toHaveLength(10);
  expect(messagesOf(summaryWarnings(summary)).join()).toMatch(
    /postponed t.* and \d more: .* raise SYNOD_SUBREQUESTS to 1000$/,
  );
  expect(messagesOf(summaryWarnings({ ...summary, subrequests: 11_000 })).join()).toContain(
    "limits.subrequests to 11000",
  );
  await tenants.run(1_000);
  expect(messagesOf(summaryWarnings(await tenants.summary()))).toEqual([]);
});

it("[Y23] a run keeps calls for its summary although all lanes delete old backups", async () => {
  const tenants = await Tenants.create(20);
  addOldBackups(tenants, limits.backup.deletedBackupsPerRun);
  expect((await tenants.run(1_000)).failed).toEqual([]);
});

it("[Y23] the summary names the namespaces that have lost an acceptor", async () => {
  const tenants = await Tenants.create(2);
  await tenants.run();
  tenants.deployment.wipe("weur");
  expect((await tenants.run()).failed).toEqual([]);
  expect(messagesOf(summaryWarnings(await tenants.summary()))).toEqual([
    expect.stringContaining("a lost acceptor in t00, t01"),
  ]);
});

it("[Y23] the summary counts only the long-lived tokens that are within 14 days of their expiry", async () => {
  const tenants = await Tenants.create(1);
  const { now } = tenants.deployment;
  for (const days of [30, 31, 90])
    await tenants.must("POST /tokens", JSON.stringify({ name: `days-${days}`, rules, expires: now + days * day }));
  for (const [days, expiring] of [
    [16, 0],
    [18, 1],
    [32, 1],
    [46, 0],
  ] as const) {
    tenants.clockAheadMs = days * day;
    await tenants.run();
    expect((await tenants.summary()).expiringTokens).toBe(expiring);
  }
});

it("[Y20] a run skips a namespace that is deleted after the run has listed it", async () => {
  const tenants = await Tenants.create(3);
  const deleted = Promise.withResolvers<void>();
  tenants.bucket.onTransfer = async () => deleted.promise;
  const running = tenants.start();
  await tenants.deployment.pass(5_000);
  await tenants.must("DELETE /namespaces/t01?confirm=t01");
  deleted.resolve();
  const { written, failed } = await tenants.deployment.until(running);
  expect(written).toEqual(["t00", "t02"]);
  expect(failed).toEqual([]);
});

it("a stall of the system namespace for longer than a request fails no backup", async () => {
  const tenants = await Tenants.create(3);
  tenants.bucket.onTransfer = async (name) => {
    if (name === "t01") stallSystem(tenants);
  };
  expect((await tenants.run()).written).toHaveLength(3);
});

it("a stall of the system namespace at the start of a run fails no backup", async () => {
  const tenants = await Tenants.create(2);
  stallSystem(tenants);
  expect((await tenants.run()).written).toHaveLength(2);
});

it("[Y23] a stall of the system namespace after the last backup does not lose the summary", async () => {
  const tenants = await Tenants.create(2);
  addOldBackups(tenants, 1);
  tenants.bucket.remove = async ({ namespace }) => {
    if (namespace === "t01") stallSystem(tenants);
  };
  await tenants.run();
  expect((await tenants.summary()).saved).toBe(2);
});

it("the waits for a hanging region do not add up", async () => {
  const tenants = await Tenants.create(20);
  onTestFinished(lower({ scheduledBackupsMs: 10 * limits.log.statusMs }));
  tenants.deployment.fate = ({ to }) => (to.region === "weur" ? 60_000 : 0);
  expect((await tenants.run()).written).toHaveLength(20);
  expect(messagesOf(summaryWarnings(await tenants.summary()))).toEqual([]);
});

it("[F17] a run with a wrong list of regions fails, and leaves the bucket as it was", async () => {
  const tenants = await Tenants.create(1);
  await tenants.run();
  const files = [...tenants.bucket.files.keys()];
  tenants.deployment.regions = "eeur,apac,oc";
  tenants.clockAheadMs = 30 * day;
  await expect(tenants.run()).rejects.toMatchObject({ code: "wrong-regions" });
  expect([...tenants.bucket.files.keys()]).toEqual(files);
});
