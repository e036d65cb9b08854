/** The store applies one grace for each renewal by the owner, whoever proposes it and however often. */
import { expect, it } from "vitest";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { decodeRows, encodeRow } from "../../../../../src/store/snapshot/snapshot-rows.ts";
import { Store } from "../../../../../src/store/store.ts";
import { leaseId } from "../../../../../src/support/brand.ts";
import { Driver, expire, put, renew, startTime } from "../../../../support/store/driver.ts";

const lease = leaseId("L");
const grace = (renewal: number): Operation => ({ type: "grace", lease, renewal });

function graced(): Driver {
  const driver = new Driver();
  driver.one(put("a", "1", { lease, group: "west" }));
  driver.now += 5_000;
  expect(driver.one(grace(1))).toEqual({ type: "renewed", ttlMs: 1_000, revision: 2 });
  return driver;
}

it("[E4] a grace renews the lease", () => {
  expect(graced().store.lease(lease)).toMatchObject({ renewal: 2, renewedAt: startTime + 5_000, graced: true });
});

it.each([1, 2])("[E4] a second grace that names slot %i is void, also after a restart", (renewal) => {
  const driver = graced();
  driver.store = new Store(driver.sql);
  const before = driver.store.lease(lease);
  driver.now += 5_000;
  driver.one(grace(renewal));
  expect(driver.store.lease(lease)).toEqual(before);
});

it("[E4] a renewal by the owner makes an earlier grace void, and allows a new one", () => {
  const driver = graced();
  driver.one(renew(lease));
  expect([driver.one(grace(1)).type, driver.one(grace(3)).type]).toEqual(["expired", "renewed"]);
});

it.each([
  ["an earlier batch", false],
  ["the same batch", true],
])("[E4] [H1] a lease is still missing after a grace in %s", (_, isSameBatch) => {
  const driver = new Driver();
  for (const id of ["L", "M"]) driver.one(put(id, "1", { lease: id, group: "west" }));
  driver.now += 5_000;
  const commands = [grace(1), expire("M", 2, { percent: 60, atLeast: 2, holdTtls: 1 })].map((one) =>
    driver.command(one),
  );
  for (const batch of isSameBatch ? [commands] : commands.map((one) => [one])) driver.apply(...batch);
  expect([driver.store.lease(lease)?.graced, driver.store.lease(leaseId("M"))?.heldUntil]).toEqual([
    true,
    driver.now + 1_000,
  ]);
});

it("[E4] [H1] a lease can be held after its grace", () => {
  const driver = graced();
  driver.now += 1_000;
  expect(driver.one(expire(lease, 2, { percent: 60, atLeast: 1, holdTtls: 1 })).type).toBe("suspected");
  expect([driver.one(grace(2)).type, driver.store.lease(lease)?.heldUntil]).toEqual(["expired", driver.now + 1_000]);
});

it("[E4] [L7] a snapshot carries the grace", () => {
  const [row] = graced().store.leases("", 1);
  if (row === undefined) throw new Error("no lease");
  expect(decodeRows(`[${encodeRow({ type: "lease", row })}]`)).toEqual([{ type: "lease", row }]);
});
