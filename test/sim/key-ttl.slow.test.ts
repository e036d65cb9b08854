/** Keys with a ttl in small simulated clusters: at their time, after an outage, with a wrong clock, and in an upgrade. */
import { expect, it, onTestFinished } from "vitest";
import { readOnly } from "../../src/client/keys/txn.ts";
import { digestAtOnce } from "../support/gateway/http.ts";
import { ApiDriver } from "./actors/api/driver.ts";
import { Driver } from "./actors/driver.ts";
import { Cluster } from "./cluster.ts";
import { faultFree } from "./swarm.ts";
import { World } from "./world.ts";

function start() {
  onTestFinished(digestAtOnce());
  const world = new World(1);
  const cluster = new Cluster(world, faultFree, {}, { onAcceptorStep() {}, onReplicaStep() {} });
  const api = new ApiDriver(new Driver(cluster), 1);
  async function send(method: "GET" | "PUT" | "POST", path: string, body?: object) {
    let isDone = false;
    const response = api.call("c", { method, path, ...(body && { body }) }).finally(() => (isDone = true));
    while (!isDone) await world.run(10);
    const { status, body: json } = await response;
    return { status, text: JSON.stringify(json) };
  }
  async function outage(ms: number): Promise<void> {
    for (const region of faultFree.regions) cluster.setUp(region, false);
    await world.run(ms);
    for (const region of faultFree.regions) cluster.setUp(region, true);
  }
  const leases = (): number[] => [...cluster.replicas.values()].map(({ store }) => store.leases("", 10).length);
  return { world, cluster, send, outage, leases };
}

type Send = ReturnType<typeof start>["send"];
// oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
const getting = (get: object): object => ({ then: [{ get }] });
const reads: Readonly<Record<string, (send: Send) => ReturnType<Send>>> = {
  "a get": async (send) => send("POST", "/batch", { operations: [{ get: { key: "code" } }] }),
  "a list": async (send) => send("GET", "/kv?prefix=c"),
  "a list of names": async (send) => send("GET", "/kv?prefix=c&keysOnly=true"),
  "etcd's range": async (send) => send("POST", "/v3/kv/range", { key: btoa("code") }),
  "Consul's get": async (send) => send("GET", "/v1/kv/code?consistent"),
  "the second read of a transaction": async (send) => {
    const { revision } = JSON.parse((await send("POST", "/txn", getting({ key: "other" }))).text) as {
      revision: number;
    };
    return send("POST", "/txn", getting({ key: "code", revision }));
  },
};

it.each(Object.entries(reads))("[E17] %s sees a key until its time, also after an outage", async (_, read) => {
  const { world, send, outage } = start();
  async function isSeen(): Promise<boolean> {
    const { status, text } = await read(send);
    expect([200, 404]).toContain(status);
    return /create_?(revision|index)/i.test(text);
  }
  await send("PUT", "/kv/code?ttl=20", {});
  const end = world.now + 20_000;
  await world.run(18_000);
  expect(await isSeen()).toBe(true);
  await world.run(end - world.now);
  expect(await isSeen()).toBe(false);
  await send("PUT", "/kv/code?ttl=20", {});
  await outage(25_000);
  expect(await isSeen()).toBe(false);
});

it.each([-86_400_000, 86_400_000])("[E17] the replicas' own clocks, wrong by %i ms, do not count", async (offMs) => {
  const { world, cluster, send } = start();
  for (const replica of cluster.replicas.values()) replica.clock.set(offMs);
  await send("PUT", "/kv/code?ttl=20", {});
  expect((await send("GET", "/kv/code")).status).toBe(200);
  await world.run(20_000);
  expect((await send("GET", "/kv/code")).status).toBe(404);
});

it("[E20] a key ends at its instant in a quiet namespace, after an outage, and without its leader", async () => {
  const { world, cluster, send, outage } = start();
  const status = async (): Promise<number | null> => (await send("GET", "/kv/code")).status;
  const troubles = [
    async () => world.run(15_000),
    async () => outage(15_000),
    ...faultFree.regions.map((down) => async () => {
      for (const region of faultFree.regions) cluster.setUp(region, region !== down);
    }),
  ];
  for (const trouble of troubles) {
    const expires = world.now + 40_123;
    expect((await send("PUT", `/kv/code?expires=${expires}`, {})).status).toBe(201);
    await trouble();
    await status();
    await world.run(expires - 1_000 - world.now);
    expect((await send("GET", "/kv?prefix=c")).text).toContain(`"expires":${expires}`);
    await world.run(expires - world.now);
    expect(await status()).toBe(404);
    expect((await send("PUT", `/kv/code?expires=${expires}`, {})).text).toContain("expiry-passed");
  }

  for (const region of faultFree.regions) cluster.setUp(region, true);
  await send("PUT", `/kv/code?expires=${world.now + 20_000}`, {});
  await outage(25_000);
  expect(await status()).toBe(404);
});

it("[E18] a key that nobody reads gets no grace after an outage, unlike a lease", async () => {
  const { world, send, outage, leases } = start();
  await send("POST", "/leases", { ttl: 200 });
  await send("PUT", "/kv/code?ttl=200", {});
  await outage(250_000);
  await send("GET", "/kv/other");
  await world.run(10_000);
  expect(leases()).toEqual([1, 1, 1]);
});

it("[E17] after many keys have expired at once, reads see none of them, and all are deleted", async () => {
  const { world, send, outage, leases } = start();
  for (const part of ["a", "b", "c"]) {
    const operations = Array.from({ length: 900 }, (_, at) => ({ put: { key: `${part}${at}`, value: "", ttl: 20 } }));
    await send("POST", "/batch", { operations });
  }
  expect(leases()).toContain(10);
  await outage(25_000);
  expect((await send("GET", "/kv/c899")).status).toBe(404);
  expect(JSON.parse((await send("GET", "/kv?prefix=c")).text)).toMatchObject({ keys: [] });
  await world.run(10_000);
  expect(leases()).toEqual([0, 0, 0]);
});

it("[E15] a put can keep a ttl, and every read shows its end", async () => {
  const { world, send } = start();
  await send("PUT", "/kv/code?ttl=20", {});
  const expiresIn = ({ text }: { text: string }): number => Number(/"expires":(\d+)/.exec(text)?.[1]);
  const expires = expiresIn(await send("GET", "/kv?prefix=c"));
  const put = { key: "code", value: "", keepTtl: true };
  await world.run(10_000);
  expect((await send("PUT", "/kv/code?keepTtl=true", {})).status).toBe(200);
  const shown = [
    await send("POST", "/batch", { operations: [{ put }, { get: { key: "code" } }] }),
    // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
    await send("POST", "/txn", { then: [{ put: { ...put, previous: true } }] }),
    await send("POST", "/txn", getting({ key: "code" })),
    await send("GET", "/kv?prefix=c&keysOnly=true"),
  ];
  expect([expires > 0, ...shown.map(expiresIn)]).toEqual([true, expires, expires, expires, expires]);
  expect(shown[0]?.text).toContain('"version":3');
  await world.run(10_000);
  expect((await send("PUT", "/kv/code?keepTtl=true", {})).text).toContain("key-not-found");
  expect((await send("PUT", "/kv/code?keepTtl=true&ttl=5", {})).status).toBe(400);
});

it("[E15] each key of a response has its own time of expiry", async () => {
  const { send } = start();
  for (const path of ["c1?ttl=100", "c2", "c3?ttl=200"]) await send("PUT", `/kv/${path}`, {});
  const gets = ["c1", "c2", "c3"].map((key) => ({ get: { key } }));
  const shown = [
    await send("GET", "/kv?prefix=c"),
    await send("POST", "/batch", { operations: gets }),
    // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
    await send("POST", "/txn", { then: gets }),
  ];
  for (const { text } of shown) {
    const [first = NaN, ...later] = [...text.matchAll(/"expires":(\d+)/g)].map(([, at]) => Number(at));
    expect(later).toEqual([expect.closeTo(first + 100_000, -4)]);
  }
});

it("[E17] the library's read does not wait for the expiry of other keys", async () => {
  const { world, send } = start();
  const { revision } = JSON.parse((await send("PUT", "/kv/code?ttl=20", {})).text) as { revision: number };
  await world.run(20_000);
  expect(JSON.parse((await send("POST", "/txn", readOnly({ key: "other" }))).text)).toMatchObject({ revision });
  expect(JSON.parse((await send("POST", "/txn", readOnly({ key: "code" }))).text)).toMatchObject({
    revision: revision + 1,
  });
});
