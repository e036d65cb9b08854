/** V5: several operations as one command, under one revision and with one outcome. */
import { describe, expect, test } from "vitest";
import { decodeBatch, encodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { decodeCommand, encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { operationCodec } from "../../../../src/store/commands/operation-table.ts";
import type { Fallback, Operation } from "../../../../src/store/shared/command.ts";
import { startOf } from "../../../../src/store/engine/history/events.ts";
import { leaseId, logTime, revision } from "../../../../src/support/brand.ts";
import {
  Driver,
  enqueue,
  expire,
  key,
  loadFrom,
  put,
  remove,
  smallLimits,
  together,
  txn,
} from "../../../support/store/driver.ts";
import { putStep, rangeFrom, transaction } from "../../../support/store/transactions.ts";

const absent = { condition: { type: "absent" } } as const;

/** Keys in the order in which one revision changed them. */
function changedAt(driver: Driver, at: number): readonly string[] {
  const query = { range: rangeFrom("", "~"), from: startOf(at), puts: true, deletes: true, previous: false };
  const page = driver.store.events(query, { events: 100, bytes: 100_000, changes: 1_000 });
  if (page.type !== "events") throw new Error(page.type);
  return page.events.filter(({ entry }) => entry.modRevision === at).map(({ entry }) => entry.key);
}

describe("operations that are carried out together", () => {
  test("[V5] make one revision, and return the first one's outcome", () => {
    const driver = new Driver();
    driver.one(put("c", "1"));
    const step = txn(transaction([], [putStep("d", "1")]));
    expect(driver.one(together([put("a", "1"), remove("c"), step], [put("b", "1")]))).toEqual({
      type: "put",
      others: 3,
      revision: 3,
      version: 1,
      createRevision: 3,
      renewedOnly: false,
    });
    expect(driver.store.revision).toBe(3);
    expect(changedAt(driver, 3)).toEqual(["a", "c", "d", "b"].map(key));
    expect(["a", "b", "c", "d"].map((name) => driver.value(name))).toEqual(["1", "1", null, "1"]);
  });

  test.each<[string, Operation, object]>([
    ["a condition", together([put("a", "1"), put("b", "1", absent)], [put("c", "1")]), { type: "condition-failed" }],
    ["a lease", together([put("a", "1", { lease: "L" }), put("c", "1", { tie: "M" })]), { why: "lease-not-found" }],
    ["a condition of a deletion", together([put("a", "1"), remove("c", { type: "present" })]), { modRevision: null }],
    ["a transaction", together([put("a", "1"), txn(transaction([], [putStep("c", null)]))]), { why: "key-not-found" }],
    [
      "a lease of one that may be left out",
      together([put("a", "1")], [put("c", "1", { tie: "M" })]),
      { type: "refused" },
    ],
  ])("[V5] change nothing when one cannot be carried out: %s", (_, operation, outcome) => {
    const driver = new Driver();
    driver.one(put("b", "0"));
    expect(driver.one(operation)).toMatchObject(outcome);
    expect([driver.store.revision, driver.value("a"), driver.value("c"), driver.store.lease(leaseId("L"))]).toEqual([
      2,
      null,
      null,
      null,
    ]);
  });

  test("[V1] delete a key once, however many of them do", () => {
    const driver = new Driver();
    driver.one(put("a", "1"));
    driver.one(together([put("b", "1"), remove("a")], [remove("a", { type: "present" })]));
    expect(changedAt(driver, 3)).toEqual(["b", "a"].map(key));
  });

  test("[V5] one that may be left out is, where its condition does not hold", () => {
    const driver = new Driver();
    driver.one(put("b", "0"));
    expect(driver.one(together([put("a", "1")], [put("b", "1", absent), put("c", "1", absent)]))).toMatchObject({
      revision: 3,
    });
    expect(["a", "b", "c"].map((name) => driver.value(name))).toEqual(["1", "0", "1"]);
  });

  test("a lease that one of them grants can be needed by the others", () => {
    const driver = new Driver();
    const needs = { lease: "L", renew: false };
    const own = put("a", "1", { lease: "L" });
    expect(driver.one(together([own, put("b", "1", { tie: "L" }), put("c", "1", { needs })]))).toMatchObject({
      type: "put",
    });
    expect(driver.store.leaseKeys(leaseId("L"), 10)).toEqual([key("a"), key("b")]);
  });

  test("says which revision the others made where the first one's value was kept", () => {
    const driver = new Driver();
    const first = put("a", "1", { lease: "L", keepIfEqual: true });
    driver.one(first);
    expect(driver.one(together([first, put("b", "1")]))).toMatchObject({ renewedOnly: true, revision: 2, others: 3 });
    const again = driver.one(together([first, put("b", "1", { keepIfEqual: true })]));
    expect(again).toEqual({ type: "put", revision: 2, others: 2, version: 1, createRevision: 2, renewedOnly: true });
    expect(driver.store.revision).toBe(3);
  });

  test("[V1] the keys of a lease that is suspect no more change once", () => {
    const driver = new Driver({ limits: smallLimits });
    const own = { lease: "L", ttlMs: 100, group: "west", keepIfEqual: true };
    driver.apply(...["a", "b", "c"].map((name) => driver.command(put(name, "1", own))));
    driver.now += 150;
    const guard = { percent: 50, atLeast: 1, holdTtls: 3 };
    expect(driver.one(expire("L", 1, guard))).toMatchObject({ type: "suspected", revision: 5 });
    expect(driver.one(together([put("a", "1", own), put("b", "2", own)]))).toMatchObject({ revision: 6 });
    expect([driver.store.revision, changedAt(driver, 6)]).toEqual([6, ["a", "b", "c"].map(key)]);
  });
});

describe("how such a command travels", () => {
  const decoded = (operation: Operation) => decodeCommand(encodeCommand(new Driver().command(operation)));

  test("[V1] a key that two of them would change is refused", () => {
    expect(decoded(together([put("a", "1"), put("b", "1")]))).not.toHaveProperty("type");
    expect(decoded(together([put("a", "1")], [put("a", "2")]))).toMatchObject({ type: "malformed" });
    const step = txn(transaction([], [putStep("a", "1")]));
    expect(decoded(together([remove("a"), step]))).toMatchObject({ type: "malformed" });
  });

  test("refuses other kinds of parts, and an empty list", () => {
    const entry = operationCodec.pack(enqueue("q", "L"));
    expect(operationCodec.read(["a", [entry], []])).toEqual({
      type: "malformed",
      reason: "not a part of an atomic operation",
    });
    expect(decoded(together([], [put("a", "1")]))).toMatchObject({ type: "malformed" });
  });

  test("[L10] it is read from a stored batch of semantics 2", () => {
    const text = encodeCommand(new Driver().command(together([put("a", "1"), put("b", "1")])));
    expect(decodeBatch(encodeBatch(logTime(1), [text], 2))).toMatchObject({ semantics: 2 });
  });

  test("[L10] the store records that all replicas support it, also in a snapshot", () => {
    const driver = new Driver();
    driver.one(put("a", "1"));
    expect(driver.store.provenSemantics).toBe(1);
    driver.one(together([put("a", "2"), put("b", "1")]));
    driver.one(put("a", "3"));
    driver.reopen();
    expect([driver.store.provenSemantics, loadFrom(driver).store.provenSemantics]).toEqual([2, 2]);
    expect(loadFrom(driver).store.digest()).toBe(driver.store.digest());
    expect(driver.store.revision).toBe(revision(4));
  });
});

describe("a fallback", () => {
  const unless = {
    key: key("record"),
    fields: { a: 1 },
    list: "all",
    element: { id: "x", tags: ["p"], absent: null },
  };
  const withFallback = (name: string): Operation => {
    const fallbacks = [{ unless, part: put(name, "fallback") as Fallback["part"] }];
    return { ...together([put("record", "new")], [put("b", "optional")]), fallbacks } as Operation;
  };

  test.each([
    ['{"a":1,"z":2,"all":[7,{"id":"y"},{"id":"x","tags":["p"],"z":3}]}', "optional"],
    ['{"a":2,"all":[{"id":"x","tags":["p"]}]}', "fallback"],
    ['{"a":1,"all":[{"id":"x","tags":["p","q"]}]}', "fallback"],
    ['{"a":1,"all":[{"id":"x","tags":["p"],"absent":0}]}', "fallback"],
    ['{"a":1,"all":[{"id":"x"},{"tags":["p"]}]}', "fallback"],
    ['{"a":1,"all":"x"}', "fallback"],
    ["no JSON", "fallback"],
    [null, "fallback"],
  ])("[V5] is decided by the record before the command: %s", (record, expected) => {
    const driver = new Driver();
    if (record !== null) driver.one(put("record", record));
    const decoded = decodeCommand(encodeCommand(driver.command(withFallback("b"))));
    if ("type" in decoded) throw new Error(decoded.reason);
    driver.apply(decoded);
    expect(driver.value("b")).toBe(expected);
  });

  test("[V1] must not change the key of a required part", () => {
    expect(decodeCommand(encodeCommand(new Driver().command(withFallback("record"))))).toMatchObject({
      type: "malformed",
    });
  });
});
