/** Keys that expire, and leases. */
import { describe, expect, it } from "vitest";
import { leaseOfKey } from "../../support/lease-of-key.ts";
import { allOf, createFixture } from "./fixture.ts";

describe("a key with a ttl", () => {
  it("is deleted after it, unless it is written again", async () => {
    const { client } = await createFixture();
    await client.put("kept", "1", { ttl: 1 });
    await client.put("kept", "2");
    await client.put("long", "1", { ttl: 365 * 86_400 });
    const { revision } = await client.put("short", "1", { ttl: 1 });
    expect((await client.watch({ prefix: "" }, { after: revision }).next()).value).toMatchObject({ type: "delete" });
    expect((await client.list("")).entries.map(({ key }) => key)).toEqual(["kept", "long"]);
  });

  it("has one lease, however often it is written, and a program can renew and revoke that lease", async () => {
    const { client } = await createFixture();
    await Promise.all(Array.from({ length: 100 }, async () => client.put("a", "1", { ttl: 600 })));
    const id = await leaseOfKey(client, "a");
    expect(await allOf(client.leases())).toMatchObject([{ id, ttl: 600 }]);
    expect(await client.renewLease(id)).toMatchObject({ ttl: 600 });
    expect(await client.revokeLease(id)).toMatchObject({ deletedKeys: 1 });
  });

  it("leaves no lease if its condition fails", async () => {
    const { client } = await createFixture();
    await client.put("a", "1", { ttl: 600, if: "absent" });
    expect(await client.put("a", "2", { ttl: 900, if: "absent", orElse: "null" })).toBeNull();
    await expect.poll(async () => allOf(client.leases())).toMatchObject([{ ttl: 600 }]);
  });
});

describe("a lease", () => {
  it("takes its keys with it when it is released", async () => {
    const { client } = await createFixture();
    const lease = await client.lease({ ttl: 600 });
    await client.put("a", "1", { lease: lease.id });
    expect(await client.leaseInfo(lease.id, { keys: true })).toMatchObject({ ttl: 600, keys: [{ key: "a" }] });
    expect([await lease.release(), lease.signal.aborted]).toEqual([true, true]);
    expect([await client.get("a"), await client.leaseInfo(lease.id)]).toEqual([null, null]);
  });

  it("can be granted, renewed and revoked by its id", async () => {
    const { client } = await createFixture();
    expect(await client.grantLease({ ttl: 600, id: "7" })).toMatchObject({ id: "7", ttl: 600 });
    await client.put("a", "1", { lease: "7" });
    expect(await client.renewLease("7")).toMatchObject({ ttl: 600 });
    expect(await client.revokeLease("7")).toMatchObject({ deletedKeys: 1 });
    await expect(client.renewLease("7")).rejects.toMatchObject({ code: "lease-not-found", outcome: "not-applied" });
  });
});
