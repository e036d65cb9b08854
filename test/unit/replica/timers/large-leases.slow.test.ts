/** A lease with more keys than one command may delete: what is proposed for it, and what others see meanwhile. */
import { describe, expect, it } from "vitest";
import { leaseId, requestId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { decodeCommands } from "../../../../src/replica/writes/pending-commands.ts";
import type { Command, Operation } from "../../../../src/store/shared/command.ts";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { Driver, enqueue, expire, grant, key, put, renew, revoke } from "../../../support/store/driver.ts";
import { ReplicaHarness, members, write } from "../harness.ts";

const atMost = limits.store.expiredKeysPerBatch;
const tied = (from: number, count: number) =>
  Array.from({ length: count }, (_, n) => put(`k${String(from + n).padStart(6, "0")}`, "1", { tie: "L" }));

/** The batches that create a lease with `atMost + 1` keys. */
function* largeLease(source: Driver): Generator<string> {
  const batch = (commands: readonly Command[]): string => source.batch(commands);
  yield batch([source.command(grant("L"))]);
  for (let at = 0; at <= atMost; at += 1000) {
    yield batch(tied(at, Math.min(1000, atMost + 1 - at)).map((one) => source.command(one)));
  }
}

describe("a lease with very many keys", () => {
  it("[E5] is revoked in parts", () => {
    const [harness, source] = [new ReplicaHarness(undefined, members), new Driver()];
    source.semantics = SEMANTICS;
    harness.learn(...largeLease(source));
    harness.ask(1, { ...write, id: requestId("r"), operation: revoke("L") });
    harness.acceptorsHaveNothing();
    const forwarded = harness.sent.flatMap(({ message }) => (message.type === "forward" ? message.commands : []));
    expect(forwarded.join()).toContain(`["r","L",${atMost}]`);
  });

  it("[E5] expires in parts", () => {
    const [harness, source] = [new ReplicaHarness(undefined, members), new Driver()];
    source.semantics = SEMANTICS;
    harness.learn(...largeLease(source));
    const proposed: Operation[] = [];
    // The replica sees neither checkpoint, so it first proposes a grace.
    for (let round = 0; round < 20 && proposed.at(-1)?.type !== "expire"; round += 1) {
      harness.now += 10_000;
      harness.step({ type: "alarm" });
      harness.acceptorsHaveNothing();
      const texts = harness.sent.flatMap(({ message }) => (message.type === "forward" ? message.commands : []));
      for (const { operation } of decodeCommands(texts) ?? []) {
        proposed.push(operation);
        source.now = harness.now;
        harness.learn(source.batch([source.command(operation)]));
      }
    }
    expect(proposed.at(-1)).toMatchObject({ type: "expire", lease: "L", atMost });
    expect(harness.store.leaseKeys(leaseId("L"), 10)).toHaveLength(1);
  });
});

describe("[E5] a lease that ends in parts", () => {
  const part = (operation: ReturnType<typeof revoke>, count: number) =>
    ({ ...operation, atMost: count }) as typeof operation;

  function begun(): Driver {
    const driver = new Driver();
    driver.one(grant("L"));
    for (const name of ["a", "b", "c", "d", "e"]) driver.one(put(name, name, { tie: "L" }));
    expect(driver.one(part(revoke("L"), 2))).toEqual({ type: "revoked", deletedKeys: 2, revision: 7 });
    return driver;
  }
  const names = (driver: Driver) => driver.page("").entries.map(({ key: one }) => one.slice(1));

  it("ends with the first part: it cannot be renewed, used or granted again", () => {
    const driver = begun();
    expect(names(driver)).toEqual(["c", "d", "e"]);
    expect([driver.store.lease(leaseId("L")), driver.store.leases("", 10)]).toEqual([null, []]);
    const refusals = [
      [renew("L"), "lease-not-found"],
      [put("f", "1", { tie: "L" }), "lease-not-found"],
      [revoke("L"), "lease-not-found"],
      [grant("L"), "lease-exists"],
      [put("f", "1", { lease: "L" }), "busy"],
      [enqueue("q", "L"), "busy"],
    ] as const;
    for (const [operation, why] of refusals) expect(driver.one(operation)).toMatchObject({ type: "refused", why });
  });

  it("is due until its last key is deleted, also after a restart, and then its id is free", () => {
    const driver = begun();
    driver.reopen();
    driver.now += 10_000;
    for (const [deletedKeys, left] of [
      [2, ["e"]],
      [1, []],
    ] as const) {
      const [due] = driver.store.dueLeases(driver.now as never, 10);
      expect(driver.one(part(expire("L", due?.renewal ?? 0), 2))).toMatchObject({ type: "expired", deletedKeys });
      expect(names(driver)).toEqual(left);
    }
    expect(driver.store.dueLeases(driver.now as never, 10)).toEqual([]);
    expect(driver.one(grant("L"))).toMatchObject({ type: "granted" });
  });

  it("is due at once, however much time to live it had left", () => {
    const driver = new Driver();
    driver.one(grant("L", 3_600_000));
    for (const name of ["a", "b", "c"]) driver.one(put(name, name, { tie: "L" }));
    expect(driver.store.nextDue()).toBeGreaterThan(driver.now + 3_000_000);
    driver.one(part(revoke("L"), 2));
    driver.now += 10_000;
    expect(driver.store.nextDue()).toBeLessThan(driver.now);
    expect(driver.store.dueLeases(driver.now as never, 10)).toMatchObject([{ id: "L" }]);
  });

  it("is gone when others delete or take its last keys", () => {
    const driver = begun();
    for (const name of ["c", "d", "e"]) driver.one(put(name, "2"));
    expect(driver.one(grant("L"))).toMatchObject({ type: "granted" });
    expect([driver.value("c"), driver.store.leaseKeys(leaseId("L"), 5), key("c")]).toEqual(["2", [], key("c")]);
  });
});
