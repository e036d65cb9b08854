/** Rows of replicas are damaged in simulated clusters under load. The replicas must find and replace them (L13, L14). */
import { describe, expect, it, vi } from "vitest";
import type { ReplicaDetails } from "../../src/replica/messages.ts";
import type { ComparisonPace } from "../../src/replica/start.ts";
import { lastReloadIn } from "../../src/store/engine/meta/reload.ts";
import { rollBack } from "../support/older-formats.ts";
import { key, put } from "../support/store/driver.ts";
import { Driver } from "./actors/driver.ts";
import { violated } from "./violated.ts";
import { Cluster } from "./cluster.ts";
import { enableFaults, heal, injectFault } from "./faults/all.ts";
import { damage, damages } from "./faults/damage.ts";
import type { ReplicaNode, ReplicaStepRecord } from "./nodes/replica-node.ts";
import { faultFree, type Swarm } from "./swarm.ts";
import { World } from "./world.ts";

const pace: ComparisonPace = { slots: 8, rows: 8, gapMs: 50, waitMs: 500 };
const day = 24 * 3_600_000;

class Scene {
  readonly world: World;
  readonly cluster: Cluster;
  /** The regions that have begun a reload, with the slot of their wrong rows. */
  readonly reloads = new Map<string, number>();
  readonly reader: Driver;
  onReload = (): void => undefined;
  #writer: Driver;
  #clients = 0;

  constructor(seed = 1, swarm: Partial<Swarm> = {}, comparisonPace = pace) {
    this.world = new World(seed);
    const tuning = { comparisonPace, trimming: { keptSlots: 10, step: 5 }, limits: { snapshotPageRows: 100 } };
    const watchers = { onAcceptorStep() {}, onReplicaStep: (turn: ReplicaStepRecord) => this.#stepped(turn) };
    this.cluster = new Cluster(this.world, { ...faultFree, ...swarm }, tuning, watchers);
    this.#writer = new Driver(this.cluster);
    this.reader = new Driver(this.cluster);
  }

  #stepped({ replica: { region }, instance }: ReplicaStepRecord): void {
    const { reload, loading, appliedSlot } = instance.store;
    if (!loading && appliedSlot < (this.reloads.get(region) ?? 0))
      violated("L5", `${region} has lost slots in a reload`);
    if (reload === null) return;
    this.reloads.set(region, reload.slot);
    this.onReload();
  }

  get replicas(): readonly ReplicaNode[] {
    return [...this.cluster.replicas.values()];
  }

  /** Writes keys that no client changes later. `wnam` leads afterwards. */
  async fill(): Promise<void> {
    this.reader.begin(async () => {
      for (let at = 10; at < 30; at += 1) {
        const name = `cold-${at}`;
        await this.reader.write("filler", put(name, "v", { lease: name, ttlMs: day }), { region: "wnam" });
      }
    });
    await this.world.run(3_000);
  }

  /** Writes until the time is over or `stopWriting` is called. */
  async write(ms: number, each: () => void = () => undefined): Promise<void> {
    const writer = new Driver(this.cluster);
    this.#writer = writer;
    const client = `writer${(this.#clients += 1)}`;
    writer.begin(async () => {
      for (let count = 0; writer.running; count += 1) {
        await writer.write(client, put(`hot-${count % 5}`, String(count)), { region: "wnam" });
        await writer.pause(40);
      }
    });
    for (let passed = 0; passed < ms; passed += 1_000) {
      each();
      await this.world.run(1_000);
    }
    writer.stop();
    await this.world.run(5_000);
  }

  async writeOnce(): Promise<void> {
    this.reader.begin(async () => {
      await this.reader.write("rare", put("hot", "v"), { region: "wnam" });
    });
    await this.world.run(3_000);
  }

  stopWriting(): void {
    this.#writer.stop();
  }

  /** The type of a replica's answer to a read that accepts any age, or its failure. */
  async read(replica: ReplicaNode): Promise<string | undefined> {
    let answer: string | undefined;
    const query = { type: "get", key: key("cold-17") } as const;
    replica.ask({ type: "read", consistency: { type: "local", maxAgeMs: null }, query }, (reply) => {
      answer = reply?.type === "failed" ? reply.failure : reply?.type;
    });
    await this.world.run(5_000);
    return answer;
  }

  async details(replica: ReplicaNode): Promise<ReplicaDetails | undefined> {
    let details: ReplicaDetails | undefined;
    replica.ask({ type: "status", digest: false }, (reply) => {
      if (reply?.type === "status") ({ details } = reply.status);
    });
    await this.world.run(100);
    return details;
  }

  expectEqualRows(): void {
    expect(this.replicas.map(({ store }) => store.loading)).not.toContain(true);
    expect(new Set(this.replicas.map(({ store }) => store.digest())).size, "[L13] equal rows").toBe(1);
  }

  /** Restarts a replica on the rows that a rollback to format 1 leaves. @param isStale they were then written in format 3. */
  rollBack(replica: ReplicaNode, isStale: boolean): void {
    replica.setUp(false);
    rollBack(replica.sql, 5);
    if (isStale) replica.sql.all("DELETE FROM kv WHERE mod = (SELECT max(mod) FROM kv)");
    replica.setUp(true);
  }
}

describe("one damaged replica", () => {
  const faults = new Set(["cut-link", "slow-region", "region-down", "evict-replica", "failing-disk"]);
  const networkConditions = { loss: 0.02, duplication: 0.05, delayMs: 10, jitterMs: 20 };
  const fiveRegions = ["wnam", "enam", "weur", "eeur", "oc"];

  it.for(Object.entries(damages).map(([name, statement], seed) => ({ name, statement, seed })))(
    "[L13] [L14] is the only one to reload, while regions, links and disks fail: $name",
    async ({ statement, seed }) => {
      const regions = seed === 3 ? fiveRegions : faultFree.regions;
      const scene = new Scene(seed, { regions, faults, replicaCrash: 0.002, confirmMs: 5, networkConditions });
      await scene.fill();
      await scene.write(1_000);
      const damaged = scene.cluster.replica(regions[seed] ?? "");
      expect(damage(damaged, statement)).toBe(true);
      enableFaults(scene.cluster);
      await scene.write(8_000, () => injectFault(scene.cluster));
      heal(scene.cluster);
      await scene.write(15_000);
      expect([...scene.reloads.keys()], "[L13] the replicas that reloaded").toEqual([damaged.region]);
      scene.expectEqualRows();
    },
  );

  it("[L14] [L5] is repaired without further writes, also if it leads and is ahead of the others", async () => {
    const scene = new Scene();
    await scene.fill();
    const leader = scene.cluster.replica("wnam");
    damage(leader, damages.value);
    scene.onReload = () => scene.stopWriting();
    await scene.write(5_000);
    scene.expectEqualRows();
    const lastReload = { reason: "differs", slot: scene.reloads.get("wnam"), keptRows: false };
    expect(await scene.details(leader)).toMatchObject({ reloading: null, disputed: null, lastReload });
  });

  it("[L14] answers no read while it finds no snapshot, also after a restart, and then falls asleep", async () => {
    const scene = new Scene();
    await scene.fill();
    const damaged = scene.cluster.replica("weur");
    const others = scene.replicas.filter((other) => other !== damaged);
    damage(damaged, damages.value);
    scene.onReload = () => {
      scene.stopWriting();
      scene.world.after(0, () => others.forEach((other) => other.setUp(false)));
    };
    await scene.write(5_000);
    scene.onReload = () => undefined;
    expect(await scene.read(damaged), "[L14] the answer from wrong rows").toBe("catching-up");
    damaged.restart();
    expect(await scene.read(damaged), "[L14] the answer from wrong rows").toBe("catching-up");
    expect(await scene.details(damaged)).toMatchObject({ reloading: "differs" });
    await scene.world.run(300_000);
    expect(await scene.world.run(300_000)).toBe(0);
    for (const other of others) other.setUp(true);
    await scene.read(damaged);
    expect(await scene.read(damaged)).toBe("result");
  });

  it("[L13] is found in a namespace whose replicas are evicted after every write", async () => {
    const scene = new Scene();
    await scene.fill();
    damage(scene.cluster.replica("enam"), damages["lost key"]);
    for (let count = 0; count < 8 * pace.slots; count += 1) {
      await scene.writeOnce();
      for (const replica of scene.replicas) replica.restart();
    }
    expect([...scene.reloads.keys()], "[L13] the replicas that reloaded").toEqual(["enam"]);
  });
});

it("[L13] without a majority the replicas warn and do not reload, until a third one decides", async () => {
  const scene = new Scene();
  await scene.fill();
  scene.cluster.replica("weur").setUp(false);
  damage(scene.cluster.replica("enam"), damages.value);
  await scene.write(5_000);
  expect([...scene.reloads.keys()], "[L13] the replicas that reloaded").toEqual([]);
  const leader = scene.cluster.replica("wnam");
  expect(await scene.details(leader)).toMatchObject({ disputed: { regions: ["wnam", "enam"] } });
  scene.cluster.replica("weur").setUp(true);
  await scene.write(20_000);
  expect([...scene.reloads.keys()], "[L13] the replicas that reloaded").toEqual(["enam"]);
  expect(await scene.details(leader)).toMatchObject({ disputed: null });
  scene.expectEqualRows();
});

it("[L13] comparing a small namespace needs no message and no row of its own", async () => {
  const costs = [];
  for (const slots of [8, 1_000_000]) {
    const scene = new Scene(
      1,
      { networkConditions: { ...faultFree.networkConditions, jitterMs: 0 } },
      { ...pace, slots, rows: 100 },
    );
    await scene.fill();
    // A comparison would flush the pending rows of these leases, which marks a batch (L30).
    for (const { store } of scene.replicas) store.digest();
    const before = scene.replicas.map(({ sql }) => sql.changes);
    const carry = vi.spyOn(scene.cluster.network, "carry");
    for (let count = 0; count < 3 * pace.slots; count += 1) await scene.writeOnce();
    // A listing writes the delayed rows of keys.
    for (const { store } of scene.replicas) store.digest();
    costs.push({
      messages: carry.mock.calls.length,
      rows: scene.replicas.map(({ sql }, at) => sql.changes - (before[at] ?? 0)),
    });
  }
  expect(costs[0]).toEqual(costs[1]);
});

describe("after a rollback to format 1", () => {
  it.for([
    { name: "one region", rolledBack: ["enam"], stale: [], keeps: [] },
    { name: "two regions, and both are stale", rolledBack: [], stale: ["wnam", "enam"], keeps: [] },
    { name: "all regions, and two are stale", rolledBack: ["weur"], stale: ["wnam", "enam"], keeps: ["weur"] },
  ])("[L14] [L15] no write is lost: $name", async ({ rolledBack, stale, keeps }) => {
    const scene = new Scene();
    await scene.fill();
    const digest = scene.cluster.replica("wnam").store.digest();
    for (const region of rolledBack) scene.rollBack(scene.cluster.replica(region), false);
    for (const region of stale) scene.rollBack(scene.cluster.replica(region), true);
    for (const replica of [...scene.replicas, ...scene.replicas]) await scene.read(replica);
    expect(
      scene.replicas.map(({ store }) => store.digest()),
      "[L14] the rows",
    ).toEqual([digest, digest, digest]);
    const kept = scene.replicas.filter(({ store }) => lastReloadIn(store.notes)?.keptRows);
    expect(kept.map(({ region }) => region)).toEqual(keeps);
  });
});
