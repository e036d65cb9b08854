/** Registrations and lookups survive an outage, and report their state. */
import { describe, expect, it, vi } from "vitest";
import type { RegistrationState, ServiceOptions } from "../../../src/client/index.ts";
import { allOf, createFixture, holdTime, passTimeUntil, seen } from "./fixture.ts";

const address = { address: "10.0.0.1", port: 80 } as const;

describe("a registration", () => {
  it("registers again once after the instance was removed, without requests for the missing one", async () => {
    const { client, proxy, ask } = await createFixture();
    const told: RegistrationState[] = [];
    holdTime();
    await client.register("web", { instance: "web-1", ...address, ttl: 30, onState: (state) => told.push(state) });
    await ask("DELETE", "/services/web/web-1");
    for (const requests of [3, 4]) {
      await vi.advanceTimersByTimeAsync(10_000);
      await seen(() => proxy.requests[requests - 1]?.status !== undefined);
      expect(told).toEqual(["registered"]);
    }
    expect(proxy.requests.map(({ status }) => status)).toEqual([201, 200, 201, 200]);
    expect(await ask("GET", "/services/web/web-1")).toMatchObject(address);
  });

  it("knows by its own clock that it is lost, and returns with the network", async () => {
    const { client, proxy } = await createFixture();
    const told: RegistrationState[] = [];
    holdTime();
    const me = await client.register("web", { instance: "web-1", ...address, onState: (state) => told.push(state) });
    proxy.faultOf = () => "hang";
    await vi.advanceTimersByTimeAsync(29_900);
    expect([me.state, told]).toEqual(["registered", []]);
    await vi.advanceTimersByTimeAsync(200);
    expect([me.state, told]).toEqual(["lost", ["lost"]]);
    proxy.faultOf = () => undefined;
    await passTimeUntil(
      proxy,
      seen(() => told.length === 2),
    );
    expect([me.state, told]).toEqual(["registered", ["lost", "registered"]]);
  });

  it("registers again when its instance has expired in an outage", async () => {
    const { client, proxy, ask } = await createFixture();
    await client.register("web", { instance: "web-1", ...address, ttl: 2 });
    proxy.faultOf = () => "refuse";
    const found = async () => ask("GET", "/services/web/web-1");
    await expect.poll(found).toMatchObject({ code: "instance-not-found" });
    proxy.faultOf = () => undefined;
    await expect.poll(found).toMatchObject(address);
  });

  it("ends with its owner", async () => {
    const { client, ask } = await createFixture();
    {
      await using me = await client.register("web", { instance: "web-1", ...address });
      expect(me.state).toBe("registered");
    }
    expect(await ask("GET", "/services/web/web-1")).toMatchObject({ code: "instance-not-found" });
  });
});

describe("a lookup", () => {
  it("filters instances, and follows their maintenance, checks and removal", async () => {
    const { client } = await createFixture();
    const checks = [{ kind: "plain", id: "disk" }] as const;
    const common = { ...address, ttl: 600 };
    await client.register("web", { instance: "web-1", ...common, tags: ["old"], meta: { zone: "a" }, checks });
    await client.register("web", { instance: "web-2", ...common });
    await client.register("db", { instance: "db-1", ...common });
    expect(await allOf(client.services({ prefix: "w" }))).toMatchObject([{ name: "web" }]);
    const names = async (options: ServiceOptions): Promise<string> =>
      (await client.service("web", options).instances()).map(({ instance }) => instance).join();
    expect([await names({}), await names({ health: "any" })]).toEqual(["web-2", "web-1,web-2"]);
    const web = client.service("web");
    await web.report("web-1", "disk", { status: "passing", output: "fine" });
    const { region = "", checks: reported } = (await web.instance("web-1")) ?? {};
    expect(reported).toMatchObject([{ status: "passing", output: "fine" }]);
    expect([await names({ notTags: ["old"] }), await names({ meta: { zone: "a" } })]).toEqual(["web-2", "web-1"]);
    expect(await names({ regions: [region], failover: [region], consistency: "linearizable" })).toBe("web-1,web-2");
    await web.maintenance("web-2", "new disk");
    expect(await names({})).toBe("web-1");
    await web.maintenance("web-2", null);
    expect([await web.deregister("web-1"), await web.deregister("web-1")]).toEqual([true, false]);
    expect([await names({}), await web.instance("web-1")]).toEqual(["web-2", null]);
  });

  it("avoids an instance that failed, follows changes, and goes on without a connection", async () => {
    const { client, other, proxy } = await createFixture();
    const web = client.service("web", { maxAge: 0 });
    await expect(web.pick()).rejects.toMatchObject({ code: "instance-not-found" });
    const first = await other.register("web", { instance: "web-1", ...address });
    await other.register("web", { instance: "web-2", ...address });
    const names = (await web.instances()).map(({ instance }) => instance);
    expect(names).toEqual(["web-1", "web-2"]);
    const changes = web.changes();
    expect((await changes.next()).value).toHaveLength(2);
    expect(await web.pick({ not: first })).toMatchObject({ instance: "web-2" });
    await first.release();
    expect((await changes.next()).value).toMatchObject([{ instance: "web-2" }]);
    proxy.faultOf = () => "refuse";
    proxy.cut();
    expect(await web.pick()).toMatchObject({ instance: "web-2", port: 80 });
  });
});
