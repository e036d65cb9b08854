/** Small simulated clusters whose only faults are wrong clocks. Requests must succeed, and leases must end on time. */
import { describe, expect, it } from "vitest";
import { leaseId } from "../../src/support/brand.ts";
import { utf8 } from "../../src/support/bytes.ts";
import { userKey } from "../../src/store/shared/key-space.ts";
import type { Outcome } from "../../src/store/shared/command.ts";
import { Driver } from "./actors/driver.ts";
import { Cluster } from "./cluster.ts";
import type { Tuning } from "./nodes/replica-instance.ts";
import { faultFree } from "./swarm.ts";
import { World } from "./world.ts";

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const lease = leaseId("7");

class Town {
  readonly world = new World(1);
  readonly cluster: Cluster;
  readonly driver: Driver;
  #keys = 0;

  constructor(regions: readonly string[] = faultFree.regions, tuning: Tuning = {}) {
    const noObserver = { onAcceptorStep: () => undefined, onReplicaStep: () => undefined };
    this.cluster = new Cluster(this.world, { ...faultFree, regions }, tuning, noObserver);
    this.driver = new Driver(this.cluster);
  }

  /** Lets time pass until this is done. */
  async wait<T>(work: Promise<T>): Promise<T> {
    let done = false;
    const ended = work.finally(() => {
      done = true;
    });
    ended.catch(() => undefined);
    while (!done) await this.world.run(10);
    return ended;
  }

  async pass(ms: number): Promise<void> {
    await this.world.run(ms);
  }

  /** @returns the outcome of a write through this region, and how long that took. */
  async put(region: string): Promise<{ readonly type: Outcome["type"] | null; readonly tookMs: number }> {
    this.#keys += 1;
    const since = this.world.now;
    const key = userKey(utf8(`k${this.#keys}`));
    const operation = { type: "put", key, value: utf8("v"), condition: { type: "always" } } as const;
    const outcome = await this.wait(this.driver.write("c", operation, { region }));
    return { type: outcome?.type ?? null, tookMs: this.world.now - since };
  }

  async grant(region: string, ttlMs: number): Promise<void> {
    const outcome = await this.wait(this.driver.write("c", { type: "grant", lease, ttlMs }, { region }));
    expect(outcome?.type).toBe("granted");
  }

  async renew(region: string): Promise<Outcome["type"] | null> {
    return (await this.wait(this.driver.write("c", { type: "renew", lease }, { region })))?.type ?? null;
  }

  /** Commands in the log that were to end leases. */
  get expiries(): number {
    const batches = this.cluster.replica("wnam").store.batchesFrom(1 as never, Infinity, Infinity);
    if (batches === "gone") throw new Error("the log was trimmed");
    return batches.reduce((sum, { value }) => sum + value.split('"expire/').length - 1, 0);
  }
}

describe("a gateway whose clock is wrong", () => {
  it.each([-2 * day, -day, -minute, -20_000, 20_000, minute, day, 2 * day])(
    "[X4] by %i ms writes all the same, from its first request on",
    async (offMs) => {
      const town = new Town();
      await town.put("wnam");
      town.cluster.gateway("enam").clock.set(offMs);
      for (let i = 0; i < 3; i += 1) expect(await town.put("enam")).toMatchObject({ type: "put" });
      town.cluster.gateway("enam").clock.set(0);
      for (let i = 0; i < 3; i += 1) expect(await town.put("enam")).toMatchObject({ type: "put" });
    },
  );

  it.each([-2 * day, 2 * day])("[X4] by %i ms makes the first write of a namespace", async (offMs) => {
    const town = new Town();
    town.cluster.gateway("enam").clock.set(offMs);
    expect(await town.put("enam")).toMatchObject({ type: "put" });
  });

  it.each([-2 * day, 2 * day])("[X4] by %i ms writes also while the leader is gone", async (offMs) => {
    const town = new Town();
    await town.put("wnam");
    await town.put("enam");
    town.cluster.setUp("wnam", false);
    town.cluster.gateway("enam").clock.set(offMs);
    // The time of a running gateway never goes back, so only a new one can be behind.
    town.cluster.gateway("enam").restart();
    expect(await town.put("enam")).toMatchObject({ type: "put" });
  });

  it("measures its waits by a time that does not go back with the clock", async () => {
    const town = new Town();
    const gateway = town.cluster.gateway("enam");
    const now = async (): Promise<number> =>
      town.wait(
        new Promise((resolve) =>
          gateway.serve(
            async (context) => resolve(context.now()),
            () => undefined,
          ),
        ),
      );
    const before = await now();
    gateway.clock.setBack(hour);
    const after = await now();
    expect(after).toBeGreaterThan(before);
    await town.pass(minute);
    expect((await now()) - after).toBeGreaterThanOrEqual(minute);
  });
});

describe("a leader whose clock is wrong", () => {
  it("[T4] [E2] ahead when it took over, and then slewed back: leases outlive its leadership", async () => {
    const town = new Town();
    const { clock } = town.cluster.replica("wnam");
    clock.set(20_000);
    await town.put("wnam");
    await town.grant("wnam", 10_000);
    clock.slew(-0.1);
    for (let i = 0; i < 200; i += 1) {
      await town.pass(1_000);
      expect(await town.renew("wnam")).toBe("renewed");
    }
    town.cluster.setUp("wnam", false);
    await town.put("enam");
    await town.pass(4_000);
    expect(await town.renew("enam")).toBe("renewed");
  });

  it.each([hour, day, 8_000])("[T4] %i ms ahead for 100 ms: writes go on at once", async (ms) => {
    const town = new Town();
    await town.put("wnam");
    const { clock } = town.cluster.replica("wnam");
    clock.step(ms);
    town.world.after(100, () => clock.step(-ms));
    for (const region of ["wnam", "wnam", "wnam", ...faultFree.regions]) {
      const { type, tookMs } = await town.put(region);
      expect(type).toBe("put");
      // The leader recovers by itself. A takeover by another region would take longer.
      expect(tookMs).toBeLessThan(200);
    }
  });

  it("[E2] set to and fro: a lease that is renewed in time lives on, and ends when it is not", async () => {
    const town = new Town();
    await town.put("wnam");
    await town.grant("wnam", 2_000);
    const { clock } = town.cluster.replica("wnam");
    for (let i = 0; i < 20; i += 1) {
      clock.step(i % 2 === 0 ? -900 : 900);
      await town.pass(500);
      expect(await town.renew("wnam")).toBe("renewed");
    }
    await town.pass(5_000);
    expect(await town.renew("wnam")).toBe("refused");
  });
});

describe("acceptors whose clocks are wrong", () => {
  it("[T4] two of five boot two days slow for a second: writes go on", async () => {
    const regions = ["wnam", "enam", "weur", "eeur", "oc"];
    const town = new Town(regions);
    const slow = ["wnam", "enam"].map((region) => town.cluster.acceptor(region).clock);
    for (const clock of slow) clock.set(-2 * day);
    // Those two promise first, and one more makes them a majority before the others have replied.
    town.cluster.network.slow("eeur", 5);
    for (const region of ["weur", "oc"]) town.cluster.network.slow(region, 15);
    expect(await town.put("wnam")).toMatchObject({ type: "put" });
    // Else what is remembered for a day would be forgotten as soon as log time is right.
    expect(town.cluster.replica("wnam").store.logTime).toBeGreaterThan(town.world.now - minute);
    await town.pass(1_000);
    for (const clock of slow) clock.set(0);
    for (const region of regions) expect(await town.put(region)).toMatchObject({ type: "put" });
  });
});

describe("a region whose clock is ahead", () => {
  it("[E2] proposes no end of leases that are renewed in time", async () => {
    const town = new Town();
    await town.put("wnam");
    await town.grant("wnam", 3_000);
    town.cluster.replica("enam").clock.set(minute);
    await town.put("enam");
    for (let i = 0; i < 60; i += 1) {
      await town.pass(1_000);
      expect(await town.renew(i % 2 === 0 ? "enam" : "wnam")).toBe("renewed");
    }
    expect(town.expiries).toBe(0);
    await town.pass(10_000);
    expect(await town.renew("enam")).toBe("refused");
    expect(town.expiries).toBe(1);
  });
});

describe("a lease", () => {
  it("[E2] ends without another request, also the first one of a namespace that has long been there", async () => {
    const town = new Town();
    for (let i = 0; i < 3; i += 1) await town.put("wnam");
    await town.pass(hour);
    await town.grant("wnam", 1_000);
    await town.pass(5_000);
    expect(town.cluster.replica("wnam").store.lease(lease)).toBeNull();
  });
});

describe("leadership", () => {
  it("is not taken over by a region that reaches the leader, and no majority", async () => {
    const regions = ["wnam", "enam", "weur", "eeur", "oc"];
    const town = new Town(regions, { placement: { windowMs: 1_000, commands: 4, share: 0.75, restMs: 3_000 } });
    await town.put("wnam");
    // From now on this region knows the leader.
    await town.put("enam");
    for (const region of ["weur", "eeur", "oc"]) {
      town.cluster.network.cut("enam", region);
      town.cluster.network.cut(region, "enam");
    }
    let longest = 0;
    for (const until = town.world.now + 15_000; town.world.now < until;) {
      const { type, tookMs } = await town.put("enam");
      expect(type).toBe("put");
      longest = Math.max(longest, tookMs);
      await town.pass(150);
    }
    expect(longest).toBeLessThan(500);
  });
});
