/**
 * `npm run bench -- limits`: runs the most expensive requests at the full size of their limits, and just beyond. Fails if an
 * answer is wrong, or if the heap of 96 MB is not enough. Prints the processor time, of which the platform allows 30 s.
 */
import { deepStrictEqual } from "node:assert";
import { instancesPrefix } from "../src/services/keys.ts";
import { wholeService } from "../src/services/lookup.ts";
import { encodeInstance } from "../src/services/records.ts";
import type { Query } from "../src/replica/messages.ts";
import { answer } from "../src/replica/reads/query.ts";
import { allOf, rangeStart } from "../src/store/engine/keys/ranges.ts";
import { prefixRange } from "../src/store/shared/transaction.ts";
import { instant } from "../src/support/brand.ts";
import { bytesOf } from "../src/support/bytes.ts";
import { limits } from "../src/support/limits.ts";
import { refOf, recordOf } from "../test/support/store/service-examples.ts";
import { Driver, key, loadFrom, put, txn } from "../test/support/store/driver.ts";
import { runBenchmark, whole } from "./run.ts";

const rows = [["Request", "Processor time, s"]];

function measure(name: string, expected: string, work: () => string): void {
  const before = process.cpuUsage();
  deepStrictEqual(work(), expected, name);
  const { user, system } = process.cpuUsage(before);
  rows.push([name, ((user + system) / 1e6).toFixed(1)]);
}

/** Writes rows with SQL, because millions of commands would take minutes. @param value null for deleted keys. */
function fill({ sql }: Driver, prefix: string, count: number, value: Uint8Array | null): void {
  sql.all(
    `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
     INSERT INTO entries (key, mod, create_revision, version, value)
     SELECT CAST(? || printf('%07d', n) AS BLOB), 1, 1, ?, ? FROM numbers`,
    ...[count, bytesOf(prefix), value === null ? 0 : 1, value],
  );
}

function ask(driver: Driver, query: Query): string {
  driver.reopen();
  const result = answer(driver.store, query, instant(0));
  return result.type === "refused" ? result.why : "answered";
}

const range = prefixRange(key("k"));
const { service } = refOf("web", "any");
const instances = `${instancesPrefix(service)}synod\0`;
const lookup: Query = { type: "instances", lookup: wholeService(service) };

const cases: ((driver: Driver) => void)[] = [];

cases.push((driver) => {
  const sorted = { ...allOf(range), sort: { target: "mod", descending: true } } as const;
  const read = (): string => ask(driver, { type: "range", range: sorted, place: rangeStart });
  fill(driver, key("ka"), limits.store.rangeKeys, new Uint8Array(16));
  measure(`a sorted read of ${whole(limits.store.rangeKeys)} keys`, "answered", read);
  fill(driver, key("kb"), 1, null);
  deepStrictEqual(read(), "too-many-keys");
});

cases.push((driver) => {
  const deletion = txn({ compares: [], success: [{ type: "delete", range, previous: false }], failure: [] });
  const write = (): string => (driver.store.costOf(deletion) === "too-large" ? "too-large" : driver.one(deletion).type);
  fill(driver, key("ka"), limits.store.transactionDeletedKeys - limits.store.deletedKeys, null);
  fill(driver, key("kb"), limits.store.deletedKeys, new Uint8Array(16));
  measure(
    `deleting the last ${whole(limits.store.deletedKeys)} of ${whole(limits.store.transactionDeletedKeys)} keys, after the others were deleted`,
    "txn",
    write,
  );
  fill(driver, key("kc"), 1, null);
  deepStrictEqual(write(), "too-large");
});

cases.push((driver) => {
  fill(driver, `${instances}a`, limits.services.lookupKeys - 1, null);
  fill(driver, `${instances}b`, 1, encodeInstance(recordOf({})));
  measure(
    `a lookup of the last of ${whole(limits.services.lookupKeys)} instances, after the others were removed`,
    "answered",
    () => ask(driver, lookup),
  );
  fill(driver, `${instances}c`, 1, null);
  deepStrictEqual(ask(driver, lookup), "too-many-keys");
});

cases.push((driver) => {
  const digest = (): string => (driver.store.isDigestible && driver.store.digest() !== "" ? "a digest" : "none");
  const bytes = Math.floor(limits.store.digestBytes / limits.store.digestRows);
  fill(driver, key("ka"), limits.store.digestRows, new Uint8Array(bytes - key("ka0000000").length));
  measure(`a digest of ${whole(limits.store.digestRows)} keys of ${bytes} bytes`, "a digest", digest);
  fill(driver, key("kb"), 1, new Uint8Array(1));
  deepStrictEqual(digest(), "none");
});

cases.push((driver) => {
  // Control characters are sent in base64, which makes the longest batch.
  const value = "\u0001".repeat(limits.requests.valueBytes);
  measure("40 puts of 1.5 MiB, and their snapshot", "equal", () => {
    for (let at = 0; at < 40; at += 1) driver.one(put(`k${at}`, value));
    const peer = loadFrom(driver);
    const isEqual = peer.store.digest() === driver.store.digest();
    peer.sql.close();
    return isEqual ? "equal" : "different";
  });
});

cases.push((driver) => {
  const meta = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`name-${at}`, "x".repeat(50)]));
  const record = encodeInstance(recordOf({ meta }));
  const count = Math.floor(limits.services.lookupReadBytes / (record.length + instances.length + 8)) - 1;
  fill(driver, `${instances}a`, count, record);
  measure(`a lookup in ${whole(count)} instances of ${whole(record.length)} bytes`, "answered", () =>
    ask(driver, lookup),
  );
  fill(driver, `${instances}b`, 2, record);
  deepStrictEqual(ask(driver, lookup), "too-many-keys");
});

// The heap must hold a full cache of services beside a snapshot at its limit.
cases.push((driver) => {
  // The dash makes each text take two bytes a character.
  const meta = Object.fromEntries(Array.from({ length: 8 }, (_, at) => [`name-${at}`, "–".padEnd(500, "x")]));
  const record = encodeInstance(recordOf({ meta }));
  const names = Array.from({ length: 12 }, (_, at) => refOf(`service-${at}`, "any").service);
  for (const name of names) {
    fill(driver, `${instancesPrefix(name)}synod\0`, 500, record);
    deepStrictEqual(ask(driver, { type: "instances", lookup: wholeService(name) }), "answered");
  }
  const snapshot = driver.store.openSnapshot();
  const keyed = { fingerprint: "f", deadline: driver.now + limits.store.idempotencyLifeMs };
  // A snapshot that is open during too many writes must start over.
  for (let writes = 0; snapshot.page(null).type === "page"; writes += limits.log.batchCommands) {
    if (writes > limits.store.snapshotChangeBytes / 16) throw new Error("the snapshot has no limit");
    driver.apply(...Array.from({ length: limits.log.batchCommands }, () => driver.command(put("k", "v"), keyed)));
  }
});

await runBenchmark({
  name: "limits",
  method: "Each store is in Node's SQLite, in memory. The heap has 96 MB.",
  async measure() {
    for (const work of cases) {
      const driver = new Driver();
      driver.apply();
      work(driver);
      driver.sql.close();
    }
    return { tables: { limits: rows } };
  },
});
