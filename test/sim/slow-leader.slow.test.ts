/** A region that is alive but slow, and regions that are only distant: who leads, and how long writes take. */
import { describe, expect, it } from "vitest";
import { exercise } from "./exercise.ts";
import { Deployment, three } from "./gray/deployment.ts";
import { faultFree } from "./swarm.ts";

const slowdowns: Readonly<Record<string, (deployment: Deployment) => void>> = {
  network: ({ cluster }) => cluster.network.lag("wnam", 500),
  "network in each direction": ({ cluster }) => cluster.network.lag("wnam", 1_000),
  process: (deployment) => deployment.stutter("wnam", true),
  replica: (deployment) => deployment.stutter("wnam", false),
};

/** @returns the deployment, `ms` after its leader in wnam has become slow. */
async function slowed(layout: string, what: string, load: (deployment: Deployment) => void, ms: number) {
  const deployment = await Deployment.ledBy("wnam", layout);
  load(deployment);
  await deployment.world.run(2_000);
  expect(deployment.takeovers).toEqual([]);
  const since = deployment.world.now;
  slowdowns[what]?.(deployment);
  await deployment.world.run(ms);
  const moves = deployment.takeovers.map(({ region, at }) => ({ region, afterMs: at - since }));
  expect(moves.length).toBeGreaterThan(0);
  expect(moves.filter(({ region, afterMs }) => region === "wnam" || afterMs > 5_000)).toEqual([]);
  expect(deployment.failures).toBe(0);
  return deployment;
}

describe("a leader that is 500 ms slow", () => {
  it.each([
    ["network", "near", 20],
    ["network", "distant", 200],
    ["network", "worldwide", 350],
    ["network", "farthest", 700],
    ["network in each direction", "distant", 200],
    ["process", "near", 20],
    ["process", "distant", 200],
    ["process", "worldwide", 400],
  ])("[L23] [L25] by its %s, among %s regions, hands over within 5 s for good", async (what, layout, mostMs) => {
    const deployment = await slowed(layout, what, (one) => one.load(one.cluster.regions, 300, true), 11_000);
    const others = deployment.cluster.regions.filter((region) => region !== "wnam");
    expect(Math.max(...others.map((region) => deployment.medianMs(region)))).toBeLessThan(mostMs);
    // Two replicas may begin to take over at once. Callers notice only how long that takes.
    expect(deployment.takeovers.length).toBeLessThanOrEqual(2);
    expect(Math.max(...others.map((region) => deployment.longestMs("put", region)))).toBeLessThan(1_500 + 2 * mostMs);
  });

  it.each(["network in each direction", "process"])(
    "[L23] [L24] by its %s hands over if all writers are in its region, which gets the leadership back only when it is fast",
    async (what) => {
      const writers = Array.from({ length: what === "process" ? 3 : 9 }, () => "wnam");
      const deployment = await slowed("distant", what, (one) => one.load(writers, 250), 33_000);
      deployment.cluster.network.lag("wnam", 0);
      deployment.stutters = false;
      await deployment.world.run(12_000);
      expect(deployment.takeovers.map(({ region }) => region)).toEqual(["enam", "wnam"]);
    },
  );
});

it("[C2] [L2] [R1] [U1] [X1] hold while slow leaders hand over among other faults", async () => {
  const faults = new Set(["slow-leader", "evict-replica", "restart-gateway"]);
  const swarm = {
    ...faultFree,
    faults,
    networkConditions: { loss: 0.005, duplication: 0.02, delayMs: 60, jitterMs: 20 },
  };
  const { missing } = await exercise([1], ["leadership-offered"], () => ({ swarm }));
  expect(missing).toEqual([]);
});

it("[L23] one slow write is enough, and afterwards no replica has a timer", async () => {
  const deployment = await slowed("distant", "network", (one) => one.load(["wnam"], 2_000), 5_000);
  deployment.driver.stop();
  await deployment.world.run(20_000);
  const { steps } = deployment;
  await deployment.world.run(600_000);
  expect(deployment.steps).toBe(steps);
});

it("a gateway sends its writes past a nearest replica that is slow", async () => {
  const deployment = await slowed("distant", "replica", (one) => one.load(["wnam"]), 11_000);
  expect(deployment.medianMs("wnam")).toBeLessThan(200);
});

describe("the leadership stays", () => {
  const stays = async (leader: string, layout: string, change: (deployment: Deployment) => void): Promise<void> => {
    const deployment = await Deployment.ledBy(leader, layout);
    deployment.load(deployment.cluster.regions, 300, true);
    await deployment.world.run(2_000);
    change(deployment);
    await deployment.world.run(7_000);
    expect(deployment.takeovers).toEqual([]);
    expect(deployment.failures).toBe(0);
  };

  it("[L23] in the most distant region", async () => {
    await stays("apac-se", "worldwide", () => undefined);
  });

  it.each(Object.keys(slowdowns))("[L25] if the %s of a follower is slow", async (what) => {
    await stays("enam", "distant", (deployment) => slowdowns[what]?.(deployment));
  });

  it("[L23] if one link of the leader is slow", async () => {
    await stays("wnam", "distant", ({ cluster }) => cluster.network.setRoundTrip("wnam", "enam", 560));
  });
});

it("[L24] if all links slow down at once, the leadership moves at most once, and no request fails", async () => {
  const deployment = await Deployment.ledBy("wnam", "distant");
  deployment.load(three, 300, true);
  await deployment.world.run(2_000);
  for (const region of three) deployment.cluster.network.lag(region, 200);
  await deployment.world.run(20_000);
  expect(deployment.takeovers.length).toBeLessThanOrEqual(1);
  expect(deployment.failures).toBe(0);
});
