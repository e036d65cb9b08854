/**
 * The table "Compared with other clients" of docs/internals/measurements.md: each library against its own real server,
 * with the same three faults. A system whose server is not installed is skipped.
 */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { startEtcd } from "../../interop/etcd/servers.ts";
import { servedSynod, type Served } from "../../support/served.ts";
import { consulClient, etcdClient, redisClient, synodClient, type Client } from "./peers/clients.ts";
import { Link } from "./peers/link.ts";
import { startConsul, startRedis } from "./peers/servers.ts";
import { onPath } from "./project.ts";

const systems = [
  {
    name: "Synod",
    program: "node",
    start: servedSynod,
    connect: synodClient,
    told: true,
    late: "refused",
    missed: false,
    created: true,
  },
  {
    name: "etcd",
    program: "etcd",
    start: startEtcd,
    connect: etcdClient,
    told: undefined,
    late: "applied",
    missed: false,
    created: false,
  },
  {
    name: "Consul",
    program: "consul",
    start: startConsul,
    connect: consulClient,
    told: undefined,
    late: "applied",
    missed: true,
    created: "error",
  },
  {
    name: "Redis",
    program: "redis-server",
    start: startRedis,
    connect: redisClient,
    told: false,
    late: "applied",
    missed: true,
    created: false,
  },
] as const;

/** Repeats `work` until it succeeds. */
const eventually = async (work: () => Promise<unknown>): Promise<void> =>
  expect.poll(async () => work().then(() => true), { interval: 500 }).toBe(true);

for (const { name, program, start, connect, ...expected } of systems) {
  describe.skipIf(onPath(program) === undefined)(name, () => {
    let server: Served;
    let link: Link;
    let client: Client;
    let other: Client;

    beforeAll(async () => {
      server = await start();
    });
    afterAll(async () => server.stop());
    beforeEach(async () => {
      const port = Number(new URL(server.url).port);
      link = new Link();
      [client, other] = [connect(await link.listen(port)), connect(port)];
      await client.put("connected", "1");
    });
    afterEach(() => {
      for (const one of [client, other, link]) one.close();
    });

    it("lock lost: the network is silent until a rival has the lock", async () => {
      let told: boolean | undefined;
      let late: string | undefined;
      const holding = client.hold("lock", async (held) => {
        link.state = "silent";
        await eventually(async () => other.hold("lock", async () => void (told = held.signal?.aborted)));
        link.cut("open");
        await eventually(async () => client.get("connected"));
        await (held.put?.("late", "1") ?? client.put("late", "1")).catch(() => undefined);
        late = (await other.get("late")) === null ? "refused" : "applied";
      });
      // Some libraries throw when they release a lost lock.
      await holding.catch(() => undefined);
      expect({ told, late }).toEqual({ told: expected.told, late: expected.late });
    });

    it("watch broken: a key changes twice while the connection is down", async () => {
      const received: string[] = [];
      const untilReceived = async (value: string) =>
        eventually(async () => other.put("watched", value).then(() => expect(received).toContain(value)));
      void client.watch("watched", (value) => received.push(value));
      await untilReceived("before");
      link.cut("refusing");
      for (const value of ["first", "second"]) await other.put("watched", value);
      link.state = "open";
      await untilReceived("after");
      if (expected.missed) expect(received).not.toContain("first");
      else expect(received.filter((value) => value === "first" || value === "second")).toEqual(["first", "second"]);
    });

    it("answer lost: the connection breaks after a key was created", async () => {
      link.state = "deaf";
      const created = client.create("new", "1").catch(() => "error");
      await expect.poll(async () => other.get("new")).toBe("1");
      link.cut("open");
      expect(await created).toBe(expected.created);
    });
  });
}
