/** What becomes of the last slots of a set, and of the rows in a region that has left. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { Deployment, elsewhere, first, initialized, isOfType, load, tripMs, type Call } from "./deployment.ts";

const local = "GET /kv/a?consistency=local";
const withRows = (deployment: Deployment, regions: readonly string[]): readonly string[] =>
  regions.filter((region) => deployment.replica(region).store.exists);

/** Moves the namespace elsewhere. A lease is granted after the new replicas have loaded, and before the seal. */
async function moveWithLateLease(isLost: (call: Call) => boolean) {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => {
    if (!isOfType(call, "mint") || call.to.region !== "oc") return 0;
    void gateway.start("POST /leases", { ttl: 20 });
    deployment.fate = (later) => (isLost(later) ? "lost" : 0);
    return 0;
  };
  await gateway.change(elsewhere);
  return { deployment, gateway };
}

describe("a lease that was granted just before the seal", () => {
  it("[M21] ends without a request, also if the old replicas are gone", async () => {
    const { deployment } = await moveWithLateLease(() => false);
    for (const region of first) deployment.down.add(region);
    await deployment.pass(60_000);
    const stores = elsewhere.map((region) => deployment.replica(region).store);
    expect(stores.map((store) => [store.appliedSlot > 2, store.nextDue()])).toEqual(elsewhere.map(() => [true, null]));
  });

  it("[M21] is fetched from the acceptors if no old replica can be reached", async () => {
    const isAcross = ({ port, from, to }: Call): boolean =>
      port === "peer" && first.includes(from) !== first.includes(to.region);
    const { deployment } = await moveWithLateLease(isAcross);
    await deployment.pass(10_000);
    expect(elsewhere.map((region) => deployment.replica(region).store.nextDue())).not.toContain(null);
  });
});

describe("a replica that has left", () => {
  it("[M22] deletes its rows, still names the regions after a restart, and can return", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.change(["wnam", "eeur", "oc"]);
    await deployment.pass(5_000);
    expect(withRows(deployment, first)).toEqual(["wnam"]);
    deployment.restart("weur");
    expect((await deployment.gateway("weur").must(local)).text).toBe("1");
    await gateway.change(first);
    await deployment.pass(60_000);
    expect(withRows(deployment, [...first, ...elsewhere])).toEqual(first);
    expect(new Set(first.map((region) => deployment.replica(region).store.digest())).size).toBe(1);
  });

  it("[L5] keeps its rows until a majority of the members has all its slots", async () => {
    const lagging = new Set(["apac", "oc"]);
    const { deployment } = await moveWithLateLease(
      (call) => lagging.has(call.from) || (lagging.has(call.to.region) && isOfType(call, "learn")),
    );
    await deployment.pass(600_000);
    expect(elsewhere.map((region) => deployment.replica(region).store.appliedSlot > 1)).toEqual([true, false, false]);
    expect(withRows(deployment, first)).toEqual(first);
    lagging.delete("oc");
    deployment.restart("weur");
    await deployment.gateway("weur").must(local);
    await deployment.pass(5_000);
    expect(withRows(deployment, ["weur"])).toEqual([]);
  });

  it("[M12] keeps what it loads for a plan", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = ({ from, port }) => (from === "oc" && port === "peer" ? "lost" : 0);
    await gateway.must("POST /regions", { regions: elsewhere, epoch: 0 });
    await deployment.pass(2 * limits.regions.plannedChangeMs);
    expect(withRows(deployment, elsewhere)).toEqual(["eeur", "apac"]);
  });

  it("[M22] fetches nothing when an outdated peer writes to it", async () => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("wnam");
    await deployment.gateway("enam").change(elsewhere);
    await deployment.pass(600_000);
    deployment.down.clear();
    deployment.restart("wnam");
    deployment.fate = ({ from, port }) => (from === "wnam" && port === "acceptor" ? "lost" : 0);
    const calls = await deployment.callsOf(async () => {
      await gateway.send("POST /queues/q/jobs", { payload: 1 });
      await deployment.pass(5_000);
    });
    expect(calls.filter((call) => call.from === "weur" && call.port === "peer")).toEqual([]);
    expect(withRows(deployment, ["enam", "weur"])).toEqual([]);
  });

  it("[M20] hands the leadership over within nine round trips", async () => {
    const { deployment, gateway } = await initialized();
    const stop = load(deployment, async () => gateway.start("PUT /kv/a", "2"), 20);
    await deployment.gateway("enam").change(elsewhere);
    await deployment.pass(1_000);
    const results = await stop();
    expect(results.filter(({ status, tookMs }) => status >= 300 || tookMs > (1 + 9) * tripMs)).toEqual([]);
  });
});

describe("a replica without rows that gets only weak reads", () => {
  it.each([
    ["a member", first],
    ["no member", ["wnam", "enam", "eeur"]],
  ])("[M22] finds the namespace as %s", async (_, regions) => {
    const { deployment, gateway } = await initialized();
    await gateway.change(regions);
    await deployment.pass(5_000);
    deployment.wipe("weur");
    await deployment.gateway("weur").send(local);
    await deployment.pass(2_000);
    expect((await deployment.gateway("weur").must(local)).text).toBe("1");
  });

  it("[F6] looks an unused namespace up only once", async () => {
    const deployment = new Deployment();
    for (let count = 0; count < 3; count += 1) {
      expect(await deployment.gateway("weur").send(local)).toMatchObject({ status: 404, tookMs: 0 });
      await deployment.pass(10_000);
    }
    expect(deployment.calls.filter(({ by }) => by === "replica")).toHaveLength(first.length);
  });
});
