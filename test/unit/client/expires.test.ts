/** Keys that expire at an instant, from the library through the gateway's routes to a store. */
import { afterAll, describe, expect, it, vi } from "vitest";
import { op, type Synod } from "../../../src/client/index.ts";
import { digestAtOnce, responseTo } from "../../support/gateway/http.ts";
import { OneStore } from "../../support/gateway/one-store.ts";
import { deployment, pause, type Network } from "./deployment.ts";
import { useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

const connect = (network?: Network): Synod => deployment(0, Date.UTC(2027, 0))(network);

const writes: Readonly<Record<string, (synod: Synod, expires: number) => Promise<unknown>>> = {
  put: async (synod, expires) => synod.put("a", "1", { expires }),
  add: async (synod, expires) => synod.add("a", 1, { expires }),
  batch: async (synod, expires) => synod.batch([op.put("a", "1", { expires })]),
  "transaction.put": async (synod, expires) => synod.transact((tx) => tx.put("a", "1", { expires })),
  "transaction.add": async (synod, expires) => synod.transact((tx) => tx.add("a", 1, { expires })),
};

describe.each(Object.entries(writes))("[E20] %s with expires", (_, write) => {
  it("ends its key at that millisecond, and cannot write it again", async () => {
    const synod = connect();
    const expires = Date.now() + 1_234;
    await write(synod, expires - 0.5);
    await vi.advanceTimersByTimeAsync(1_233);
    await synod.put("a", "2", { keepTtl: true });

    await vi.advanceTimersByTimeAsync(1);
    await expect(write(synod, expires)).rejects.toMatchObject({ code: "expiry-passed", retryable: false });
    expect(await synod.delete("a")).toBeNull();
  });

  it("gets its first result if its retry comes after the instant", async () => {
    let sent = 0;
    const synod = connect(async (__, send) => {
      const response = await send();
      if ((sent += 1) > 1) return response;
      await pause(500);
      throw new TypeError("fetch failed");
    });
    expect(
      await within(
        5_000,
        write(synod, Date.now() + 100).then(() => "written"),
      ),
    ).toBe("written");
    expect(sent).toBeGreaterThan(1);
  });
});

it("[E20] a transaction with an instant that has passed writes nothing, unless its other branch is chosen", async () => {
  const synod = connect();
  const [late, other] = [{ put: { key: "a", value: "", expires: Date.now() } }, { put: { key: "b", value: "" } }];
  const ifMissing = [{ key: "c", version: { equal: 1 } }];
  await expect(synod.txn({ if: ifMissing, else: [other, late] })).rejects.toMatchObject({ code: "expiry-passed" });
  expect((await synod.list("")).entries).toEqual([]);
  await synod.put("c", "");
  expect(await synod.txn({ if: ifMissing, else: [late] })).toMatchObject({ succeeded: true });
});

it.each([
  [{ expires: 1_900_000_000 }, "looks like seconds"],
  [{ expires: 60_000 }, "looks like a duration"],
  [{ expires: 1.9e15 }, "milliseconds since 1970"],
  [{ expires: NaN }, "not NaN"],
  [{ expires: new Date(1.9e12) }, "getTime()"],
  [{ expiresAt: 1.9e12 }, "pass expires"],
  [{ expires: 1.9e12, ttl: 5 }, "expires excludes"],
  [{ expires: 1.9e12, keepTtl: true }, "expires excludes"],
  [{ expires: 1.9e12, lease: "7" }, "expires excludes"],
])("[E20] put refuses %o", async (options: object, cause) => {
  await expect(connect().put("a", "1", options)).rejects.toThrow(cause);
});

it.each([
  [{ expires: 1_900_000_000 }, "looks like seconds"],
  [{ expires: 1.9e12, ttl: 5 }, "expires excludes"],
  [{ expires: 1.9e12, keepTtl: true }, "expires excludes"],
  [{ expires: 1.9e12, lease: "7" }, "expires excludes"],
])("[E20] each route refuses %o", async (fields, cause) => {
  const { context } = new OneStore();
  const put = { key: "a", value: "", ...fields };
  const query = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
  const post = (body: object) => ({
    method: "POST",
    body: JSON.stringify(body),
    headers: { "content-type": "application/json" },
  });
  for (const request of [
    new Request(`http://localhost/kv/a?${query.join("&")}`, { method: "PUT" }),
    new Request("http://localhost/batch", post({ operations: [{ put }] })),
    new Request("http://localhost/txn", post({ else: [{ put }] })),
  ])
    expect(await (await responseTo(context, request)).text()).toContain(cause);
});

it("[E20] the lease of a key shows a ttl of whole seconds within the limit", async () => {
  const synod = connect();
  await synod.put("a", "", { expires: Date.now() + 1_500 });
  await synod.put("b", "", { expires: 1e14 });
  const leases = [];
  for await (const lease of synod.leases()) leases.push(lease.ttl);
  expect(leases.toSorted((a, b) => a - b)).toEqual([2, 9e9]);
});

it("[E20] a put with another instant is no retry of the first", async () => {
  const { context } = new OneStore();
  const init = { method: "PUT", headers: { "idempotency-key": "opening" } };
  const statuses = [];
  for (const expires of [1.9e12, 1.9e12, 1.9e12 + 1])
    statuses.push((await responseTo(context, new Request(`http://localhost/kv/a?expires=${expires}`, init))).status);
  expect(statuses).toEqual([201, 201, 422]);
});
