/** The library against the gateway's routes and one store, all on the same virtual time. */
import { afterAll, describe, expect, it, vi } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment, pause, type Network } from "../../unit/client/deployment.ts";
import { problemOf, useVirtualTime, within } from "../../unit/client/scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

const isRetry = ({ headers }: Request): boolean => headers.has("synod-waited");

describe("a client that waits for longer than one request", () => {
  const forever = { wait: Infinity };
  async function heldLock() {
    const client = deployment();
    const holder = await client().lock("a", { ttl: 600 });
    const waiting = async (): Promise<readonly number[]> =>
      (await client().lockInfo("a"))?.waiting.map(({ token }) => token) ?? [];
    return { client, holder, waiting };
  }

  it.each([
    ["lock", async (synod: Synod) => synod.lock("a", forever)],
    ["lock with a wait of 130 s", async (synod: Synod) => synod.lock("a", { wait: 130, ttl: 3 })],
    ["election", async (synod: Synod) => synod.stand("a", { value: "" })],
  ])("[K3] keeps its place: %s", async (_, take) => {
    const client = deployment();
    const holder = await take(client());
    const early = take(client());
    await within(30_000, early);
    const late = take(client());
    await within(97_000, late);
    await holder.release();
    expect([await within(1000, early), await within(0, late)]).toMatchObject([{ token: holder.token + 1 }, "pending"]);
  });

  it("[G4] leaves at the end of its wait", async () => {
    const { client, waiting } = await heldLock();
    const taking = client().lock("a", { wait: 70 });
    expect(await within(69_000, taking)).toBe("pending");
    expect([await within(2000, taking), await waiting()]).toMatchObject([
      { code: "lock-held", outcome: "not-applied" },
      [],
    ]);
  });

  it.each(["aborted", "refused"])("[G4] leaves if its next request is %s", async (how) => {
    const [{ client, waiting }, stop] = [await heldLock(), new AbortController()];
    const taking = client(async (request, send) => {
      if (!isRetry(request)) return send();
      if (how === "aborted") stop.abort();
      return Response.json(problemOf(403, "forbidden"), { status: 403 });
    }).lock("a", { ...forever, signal: stop.signal });
    expect([await within(61_000, taking), await waiting()]).toEqual([expect.any(Error), []]);
  });

  it("[G4] gives up if its entry is removed between two requests", async () => {
    const { client, holder } = await heldLock();
    const taking = client(async (request, send) => {
      if (isRetry(request)) await client().breakLock("a", { token: holder.token + 1 });
      return send();
    }).lock("a", forever);
    expect(await within(61_000, taking)).toMatchObject({ code: "lock-lost" });
  });

  it("[K3] has two thirds of its ttl to send its next request", async () => {
    const { client, holder, waiting } = await heldLock();
    const slow: Network = async (request, send) => pause(isRetry(request) ? 8000 : 0).then(send);
    expect(await within(90_000, client(slow).lock("a", { ...forever, ttl: 13 }))).toBe("pending");
    expect(await waiting()).toEqual([holder.token + 1]);
  });

  it("[G4] waits again if its entry expires while the response is on its way", async () => {
    const { client, holder, waiting } = await heldLock();
    const slow: Network = async (request, send) => {
      const response = await send();
      if (!isRetry(request)) await pause(4900);
      return response;
    };
    expect(await within(75_000, client(slow).lock("a", { ...forever, ttl: 1 }))).toBe("pending");
    expect(await waiting()).toEqual([holder.token + 3]);
  });

  it("has one entry if its next request reaches a gateway that ignores the header", async () => {
    const { client, holder, waiting } = await heldLock();
    const taking = client(async (request, send) => {
      if (isRetry(request)) request.headers.delete("synod-wait-left");
      return send();
    }).lock("a", forever);
    expect([await within(125_000, taking), await waiting()]).toEqual(["pending", [holder.token + 3]]);
  });
});

it("leaves out the undefined members of `meta` and `headers`", async () => {
  const map = { zone: "a", version: undefined as unknown as string };
  const names = new Set<string>();
  const noting: Network = async ({ headers }, send) => (headers.forEach((_, name) => names.add(name)), send());
  const synod = deployment()(noting, { headers: map });
  await synod.register("web", { instance: "web-1", address: "127.0.0.1", port: 80, meta: map });
  const found = await synod.service("web", { meta: map }).instances();
  expect([found.map(({ meta }) => meta), names.has("zone"), names.has("version")]).toEqual([
    [{ zone: "a" }],
    true,
    false,
  ]);
});

it.each([
  [1, { max: 0 }],
  [-1, { min: 0 }],
])("[V6] refuses to add %i to a new counter with %j", async (by, bound) => {
  const synod = deployment()();
  expect(await synod.add("n", by, bound)).toBeNull();
  expect(await synod.get("n")).toBeNull();
});

it("the result of `once` is deleted after its ttl", async () => {
  const synod = deployment()();
  expect(
    await within(
      50_000,
      synod.once("report", { ttl: 60 }, () => 1),
    ),
  ).toBe(1);
  expect(await synod.get("report")).not.toBeNull();
  await vi.advanceTimersByTimeAsync(70_000);
  expect(await synod.get("report")).toBeNull();
});

describe("a delayed job", () => {
  it("ends a wait of several requests when it is cancelled, and a promotion does not revive it", async () => {
    const synod = deployment()();
    const { id } = await synod.enqueue("mail", 3, { delay: 86_400 });
    const ended = synod.job(id, { wait: 600 });
    expect(await within(130_000, ended)).toBe("pending");
    await synod.cancelJob(id);
    expect(await within(30_000, ended)).toMatchObject({ state: "cancelled" });
    expect(await synod.promoteJob(id)).toEqual({ id, state: "cancelled" });
    await expect(synod.promoteJob("mail:999-0")).rejects.toMatchObject({ code: "job-not-found" });
  });

  it("is returned as it is at the end of a long wait, and so is a run", async () => {
    const synod = deployment()();
    const { id } = await synod.enqueue("mail", 3, { delay: 86_400 });
    await synod.workflow("w").put({ only: { queue: "mail" } });
    const run = await synod.workflow("w").start();
    const both = [synod.job(id, { wait: 130 }), run.get({ wait: 130 })];
    expect(await within(129_000, Promise.race(both))).toBe("pending");
    expect(await within(2000, Promise.all(both))).toMatchObject([{ state: "waiting" }, { state: "running" }]);
  });
});

it.each([{}, { initial: true }])("a watch with %o yields every write after `ready`", async (options) => {
  const synod = deployment()();
  const watch = synod.watch({ key: "a" }, options);
  expect(await within(1000, watch.ready)).toBeUndefined();
  for (const { revision } of [await synod.put("a", "1"), await synod.put("a", "2")])
    expect(await within(30_000, watch.next())).toMatchObject({ value: { revision } });
  await watch.return();
});

it.each([
  [0, "Pass { wait: SECONDS } to wait for it"],
  [1, "The call has waited for 1 s. Raise `wait`"],
])("the advice for a lock that is still held after a wait of %i s fits that wait", async (wait, advice) => {
  const client = deployment();
  await client().lock("a", { ttl: 600, owner: "nightly" });
  const error = await within(2000, client().lock("a", { wait }));
  expect(String(error)).toContain('Its owner is "nightly');
  expect(String(error)).toContain(advice);
});

it("[G60] a transaction with a write after its function has returned stores nothing", async () => {
  const synod = deployment()();
  const forgetting = synod.transact((transaction) => {
    transaction.put("orders/2", "booked");
    void transaction.get("seats/2").then(() => transaction.put("seats/2", "order-2"));
  });
  expect(await within(1000, forgetting)).toMatchObject({ code: "invalid-argument", outcome: "not-applied" });
  expect([await synod.get("orders/2"), await synod.get("seats/2")]).toEqual([null, null]);
});

it("[G60] a transaction that runs again after a conflict has no late write", async () => {
  const synod = deployment()();
  let runs = 0;

  const conflicting = synod.transact(async (transaction) => {
    runs += 1;
    await transaction.get("seats/1");
    if (runs === 1) await synod.put("seats/1", "rival");
    transaction.put("seats/1", "order-1");
  });
  await within(5000, conflicting);
  expect([runs, (await synod.get("seats/1"))?.text()]).toEqual([2, "order-1"]);
});
