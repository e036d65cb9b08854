/** Very many keys, leases, locks or instances fall due together in a simulated cluster with distant regions. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Synod } from "../../src/client/index.ts";
import { decodeBatch } from "../../src/store/commands/batch-codec.ts";
import { Ranges } from "../../src/store/engine/keys/ranges.ts";
import type { Operation } from "../../src/store/shared/command.ts";
import { userKey } from "../../src/store/shared/key-space.ts";
import { prefixRange } from "../../src/store/shared/transaction.ts";
import type { Store } from "../../src/store/store.ts";
import { slot } from "../../src/support/brand.ts";
import { utf8 } from "../../src/support/bytes.ts";
import { limits } from "../../src/support/limits.ts";
import type { RequestContext } from "../../workers/context.ts";
import { changesIn } from "../../workers/replica-client/watching/read-until.ts";
import { fromNow, readEvents } from "../../workers/replica-client/watching/watching.ts";
import { digestAtOnce } from "../support/gateway/http.ts";
import { Deployment, three } from "./gray/deployment.ts";
import { startProgram } from "./gray/library.ts";
import { useVirtualGlobals } from "./library/globals.ts";

beforeEach(digestAtOnce);

const prefix = userKey(utf8("s/"));
const times = <One>(count: number, make: (at: number) => One): One[] =>
  Array.from({ length: count }, (_, at) => make(at));

class Night {
  readonly deployment: Deployment;

  constructor(deployment: Deployment) {
    this.deployment = deployment;
    onTestFinished(useVirtualGlobals((error) => deployment.world.fail(error)));
  }

  static async begin(): Promise<Night> {
    return new Night(await Deployment.ledBy("wnam", "distant"));
  }

  get now(): number {
    return this.deployment.world.now;
  }

  get store(): Store {
    return this.deployment.cluster.replica("enam").store;
  }

  async until(isDone: () => boolean, mostMs = 60_000): Promise<void> {
    for (const end = this.now + mostMs; !isDone(); await this.deployment.world.run(10))
      if (this.now > end) throw new Error("[liveness] the night does not end");
  }

  async passTo(time: number): Promise<void> {
    await this.deployment.world.run(time - this.now);
  }

  /** Starts a program. @returns a function that lets time pass until the program's result. */
  start<Result>(region: string, main: (synod: Synod) => Promise<Result>): () => Promise<Result> {
    const results: Result[] = [];
    const seed = this.deployment.world.between(1, 1e9);
    startProgram(this.deployment, region, async (synod) => void results.push(await main(synod)), { seed });
    return async () => {
      await this.until(() => results.length > 0);
      return results[0] as Result;
    };
  }

  async post(path: string, bodies: readonly object[], region = "wnam"): Promise<void> {
    let open = bodies.length;
    for (const [at, body] of bodies.entries())
      this.deployment.driver.begin(async () => {
        await this.deployment.send(region, `POST ${path.replace("*", String(at))}`, body);
        open -= 1;
      });
    await this.until(() => open === 0);
    expect(this.deployment.failures).toBe(0);
  }

  async putKeys(start: string, count: number, expires: number): Promise<void> {
    const operations = times(count, (at) => ({ put: { key: start + at, value: "", expires } }));
    for (let at = 0; at < count; at += 1_000)
      await this.post("/batch", [{ operations: operations.slice(at, at + 1_000) }]);
  }

  setUp(isUp: boolean): void {
    for (const region of three) this.deployment.cluster.setUp(region, isUp);
  }

  /** The operations of the log that the replicas have proposed for what was due. */
  ends(): readonly Operation[] {
    const kept = this.store.batchesFrom(slot(this.store.firstKeptSlot), Infinity, 100_000);
    const batches = kept === "gone" ? [] : kept.map(({ value }) => decodeBatch(value));
    const commands = batches.flatMap((batch) => ("type" in batch ? [] : batch.commands));
    return commands.filter(({ id }) => id.startsWith("expire/")).map(({ operation }) => operation);
  }

  /** @returns the keys that a watch of the prefix gets as deleted, from now on. */
  watchDeletions(region: string): readonly string[] {
    const { driver, cluster } = this.deployment;
    const [filter, deleted] = [changesIn([prefixRange(prefix)]), [] as string[]];
    let position: Awaited<ReturnType<typeof fromNow>> | undefined;
    async function read(context: RequestContext): Promise<void> {
      position ??= await fromNow(context, filter);
      const { events, next } = await readEvents(context, filter, position);
      deleted.push(...events.filter(({ type }) => type === "delete").map(({ entry }) => entry.key));
      position = next;
    }
    this.deployment.repeat(10, async () => driver.hear((tell) => cluster.gateway(region).serve(read, tell), 60_000));
    return deleted;
  }
}

const listed = (start: string) => async (synod: Synod) => (await synod.list(start)).entries.map(({ key }) => key);

describe.each([
  ["its leader works", null],
  ["its leader dies after the first batch", 1],
  ["its leader dies after the third batch", 3],
])("a namespace whose keys expire at one instant, while %s", (_, batchesOfLeader) => {
  it("[E17] [E21] [E22] [E4] [L9] keeps each guarantee", async () => {
    const [night, keys] = [await Night.begin(), 6_000];
    const { cluster } = night.deployment;
    const midnight = night.now + 20_000;
    await night.putKeys("s/", keys, midnight);
    const deleted = night.watchDeletions("weur");
    // A signal that is read outside its program would compare the lock's end with the real clock.
    const losses: unknown[] = [];
    await night.start("enam", async (synod) => {
      const { signal } = await synod.lock("live", { ttl: 5 });
      signal.addEventListener("abort", () => losses.push(signal.reason));
    })();
    // The holder of this lock dies, and the lock is due while the keys are being deleted.
    await night.passTo(midnight - 5_200);
    await night.post("/locks/dead", [{ ttl: 5 }]);
    const deadAt = night.now;
    const handover = night.start("weur", async (synod) => synod.lock("dead", { wait: 30 }).then(() => night.now));

    await night.passTo(midnight - 1_000);
    await night.start("enam", async (synod) => synod.put("s/1", "before"))();
    await night.passTo(midnight);
    const rewrite = night.start("weur", async (synod) => synod.put("s/2", "during"));
    const lists = ["enam", "weur"].map((region) => night.start(region, listed("s/")));
    if (batchesOfLeader !== null) {
      const { store } = cluster.replica("wnam");
      const revision = store.revision + 1_000 * batchesOfLeader;
      await night.until(() => store.revision >= revision);
      expect(store.firstKeyExpiry).toBe(midnight);
      cluster.setUp("wnam", false);
    }

    await rewrite();
    for (const list of lists)
      expect(
        (await list()).filter((key) => key !== "s/2"),
        "[E17] the keys of a list",
      ).toEqual(["s/1"]);
    expect((await handover()) - deadAt, "[E4] the time of a dead holder's lock").toBeLessThan(5_000 + 5_000);
    cluster.setUp("wnam", true);
    await night.passTo(night.now + 10_000);
    for (const region of three)
      expect(await night.start(region, listed("s/"))(), "[L9] the keys that stay").toEqual(["s/1", "s/2"]);
    expect(losses, "[E4] the live holder has lost its lock").toEqual([]);
    expect(night.store.leases("lock/live", 1)).toMatchObject([{ id: expect.stringContaining("lock/live") as unknown }]);
    expect([deleted.length, new Set(deleted).size], "[E21] the deletions of a watch").toEqual([keys - 1, keys - 1]);
    const ends = night.ends().filter(({ type }) => type === "expire-keys");
    expect(ends.length, "[E22] the commands").toBeLessThanOrEqual(keys / 1_000 + 2);
    expect(new Set(three.map((region) => cluster.replica(region).store.digest())).size).toBe(1);
  });
});

it("[E22] without any read, the leader deletes expired keys batch after batch", async () => {
  const night = await Night.begin();
  const midnight = night.now + 20_000;
  await night.putKeys("s/", 10_000, midnight);
  await night.passTo(midnight + 2_400);
  expect([night.store.firstKeyExpiry, night.ends().length]).toEqual([Infinity, 10]);
});

it("[E17] a read of a few expired keys does not wait for all others, and a crowd of such reads shares batches", async () => {
  const night = await Night.begin();
  const midnight = night.now + 20_000;
  await night.putKeys("s/", 8_000, midnight - 1);
  for (let user = 0; user < 12; user += 1) await night.putKeys(`user${user}/`, 300, midnight);
  await night.passTo(midnight);
  expect(await night.start("wnam", listed("user0/"))()).toEqual([]);
  expect(night.store.count(prefix, 8_000)).toBeGreaterThan(4_000);
  const lists = times(11, (user) => night.start("wnam", listed(`user${user + 1}/`)));
  for (const list of lists) expect(await list()).toEqual([]);
  const named = night.ends().filter((one) => one.type === "expire-keys" && one.leases.length > 0);
  expect(named.length, "[E22] the commands of reads").toBeLessThan(8);
});

it("[E17] [L11] a list of the expiring keys neither searches them, nor writes all their rows in one event", async () => {
  const night = await Night.begin();
  const midnight = night.now + 20_000;
  await night.putKeys("s/", 10_000, midnight);
  const { keys, ranges } = night.deployment.cluster.replica("wnam").store["tables"];
  const searches = vi.spyOn(ranges, "each");
  const delayedBytes: number[] = [];
  vi.spyOn(ranges, "scan").mockImplementation((...given) => {
    delayedBytes.push(keys.delayedBytes);
    return Ranges.prototype.scan.apply(ranges, given);
  });
  await night.passTo(midnight);
  expect(await night.start("wnam", listed("s/"))()).toEqual([]);
  expect(searches).not.toHaveBeenCalled();
  // A delayed deletion of these keys counts as 135 bytes.
  expect(delayedBytes[0]).toBeLessThan(135 * limits.store.deletionsPerEvent);
});

const ttl = 30;
const instancesOf = (service: number): object => ({
  register: times(100, (at) => ({
    service: `s${service}`,
    instance: `${service}-${at}`,
    address: "::1",
    port: 1,
    ttl,
  })),
});

describe.each<[string, number, (night: Night) => Promise<void>]>([
  [
    "leases",
    2_500,
    async (night) =>
      night.post(
        "/leases",
        times(2_500, () => ({ ttl })),
      ),
  ],
  [
    "locks",
    1_200,
    async (night) =>
      night.post(
        "/locks/l*",
        times(1_200, () => ({ ttl })),
      ),
  ],
  ["instances", 1_500, async (night) => night.post("/services", times(15, instancesOf))],
])("%s that fall due together", (_, count, create) => {
  it.each(["runs", "was off"])("[E22] are each proposed once if the server %s", async (state) => {
    const night = await Night.begin();
    await create(night);
    if (state === "was off") {
      night.setUp(false);
      await night.passTo(night.now + 2_000 * ttl);
      night.setUp(true);
      for (const region of three) night.start(region, listed("s/"));
    }
    await night.passTo(night.now + 200_000);
    expect(night.store.leases("", 1)).toEqual([]);
    const ends = night.ends().map((operation) => JSON.stringify(operation));
    expect(ends.length).toBeGreaterThanOrEqual(count);
    expect(ends.length - new Set(ends).size, "[E22] the repeated commands").toBe(0);
  });
});

it("[E22] a dead holder's lock ends before the leases that fell due just earlier", async () => {
  const night = await Night.begin();
  await night.post(
    "/leases",
    times(2_500, () => ({ ttl })),
  );
  await night.post("/locks/dead", [{ ttl }]);
  night.setUp(false);
  await night.passTo(night.now + 2_000 * ttl);
  night.setUp(true);
  await night.start("wnam", listed("s/"))();
  await night.passTo(night.now + 5_000);
  expect(JSON.stringify(night.ends()[0]), "[E22] the first command").toContain("lock/dead");
});
