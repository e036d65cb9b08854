/** Links between regions are cut, while gateways still reach every region. wnam leads at first. Time is virtual. */
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { encodeClientRequest } from "../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { anyRead } from "../../../workers/replica-client/renewing.ts";
import { changesIn } from "../../../workers/replica-client/watching/read-until.ts";
import { fromNow, readEvents } from "../../../workers/replica-client/watching/watching.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { lower } from "../../support/lower-limits.ts";
import { cutOff, isolations } from "../faults/links.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import { Deployment, key, three } from "./deployment.ts";
import { startProgram } from "./library.ts";

beforeEach(digestAtOnce);

/** @returns a deployment in which the regions have written for 2 s, and go on. */
async function inUse(writers: readonly string[], pauseMs = 300, layout = "distant"): Promise<Deployment> {
  const deployment = await Deployment.ledBy("wnam", layout);
  deployment.load(writers, pauseMs);
  await deployment.world.run(2_000);
  return deployment;
}

describe.each(["wnam", "weur"])("[L42] beside the replica in %s", (region) => {
  it.each(isolations)("puts stay fast and a lock is kept, if the cut is: %s", async (how) => {
    const deployment = await inUse([region]);
    const { world, cluster } = deployment;
    onTestFinished(useVirtualGlobals((error) => world.fail(error)));
    const events: string[] = [];
    startProgram(deployment, region, async (synod) => {
      const { signal } = await synod.lock("l", { ttl: 5 });
      events.push("held");
      signal.addEventListener("abort", () => events.push(String(signal.reason)));
    });
    await world.run(1_000);
    cutOff(cluster, region, how, "objects");
    await world.run(25_000);
    expect(deployment.longestMs("put", region), "[L42] the longest put in ms").toBeLessThanOrEqual(700);
    expect(events).toEqual(["held"]);
    expect(deployment.failures).toBe(0);
  });

  it.each(isolations)("a watch goes on, if the cut is: %s", async (how) => {
    const deployment = await Deployment.ledBy("wnam", "distant");
    const { world, cluster, driver } = deployment;
    let eventAt = Infinity;
    driver.begin(async () => {
      await deployment.put(region);
      expect(await deployment.watch(region)).toMatchObject({ answer: { events: [{}] } });
      eventAt = world.now;
    });
    await world.run(2_000);
    expect(eventAt).toBe(Infinity);
    cutOff(cluster, region, how, "objects");
    let writtenAt = -Infinity;
    driver.begin(async () => {
      await deployment.put(region);
      writtenAt = world.now;
    });
    await world.run(4_000);
    expect(eventAt - writtenAt, "[L42] the watch's delay in ms").toBeLessThanOrEqual(2_000);
  });
});

/** Watches again and again. @returns the times at which events have arrived so far. */
function keepWatching({ world, cluster, driver }: Deployment, region: string): readonly number[] {
  const times: number[] = [];
  const filter = changesIn([{ key, end: null }]);
  const follow = async (context: RequestContext): Promise<void> => {
    let from = await fromNow(context, filter);
    while (driver.running) {
      const { events, next } = await readEvents(context, filter, from);
      if (events.length > 0) times.push(world.now);
      from = next;
    }
  };
  cluster.gateway(region).serve(follow, () => undefined);
  return times;
}

describe("[L42] a replica that only holds a watch", () => {
  it.each([100, 1_500])("loses it after a cut, with a write elsewhere every %d ms", async (pauseMs) => {
    const deployment = await inUse(["enam"], pauseMs);
    const { world, cluster } = deployment;
    const times = keepWatching(deployment, "weur");
    await world.run(2_000);
    cutOff(cluster, "weur", "both", "objects");
    await world.run(5_000);
    expect(times).not.toEqual([]);
    const gapsMs = times.map((at, index) => (times[index + 1] ?? world.now) - at);
    const usualGapMs = pauseMs + deployment.medianMs("enam");
    expect(Math.max(...gapsMs) - usualGapMs, "[L42] the watch's delay in ms").toBeLessThanOrEqual(2_000);
  });

  it.each([
    [1, 0],
    [5, 1],
  ])("after %d changes, calls the acceptors %d times", async (changes, rounds) => {
    const deployment = await Deployment.ledBy("wnam", "distant");
    const { world, driver } = deployment;
    keepWatching(deployment, "weur");
    await world.run(500);
    const callsBefore = deployment.acceptorCalls;
    driver.begin(async () => {
      for (let at = 0; at < changes; at += 1) await deployment.put("wnam");
    });
    await world.run(7_000);
    expect(deployment.acceptorCalls - callsBefore).toBe((changes + rounds) * three.length);
  });
});

it.each([1_500, 3_000])("[L42] a waiting claim outlasts acceptors that need %d ms to start", async (startMs) => {
  const deployment = await Deployment.ledBy("wnam", "distant");
  const { world, cluster, driver } = deployment;
  let answer: unknown;
  driver.begin(async () => void (answer = await deployment.send("wnam", "POST /queues/q/claims", { wait: 10 })));
  await world.run(1_000);
  for (const { hang } of cluster.acceptors.values()) {
    hang.begin();
    world.after(startMs, () => hang.end());
  }
  driver.begin(async () => deployment.put("wnam"));
  await world.run(8_000);
  expect(answer).toBeUndefined();
  expect(await hintsOf(deployment, "wnam")).not.toHaveProperty("cutOff");
  await world.run(2_000);
  expect(answer).toMatchObject({ jobs: [] });
  expect(deployment.failures).toBe(0);
});

it("[L42] a follower that only learns slots notices the end of a cut", async () => {
  const deployment = await inUse(["wnam"]);
  const { world, cluster, driver } = deployment;
  cutOff(cluster, "weur", "both", "objects");
  driver.begin(async () => deployment.get("weur"));
  await world.run(6_000);
  expect(await hintsOf(deployment, "weur")).toMatchObject({ cutOff: true });
  cluster.network.heal();
  await world.run(6_000);
  expect(await hintsOf(deployment, "weur"), "[L42] the reply after the cut").not.toHaveProperty("cutOff");
});

/** The envelope of a replica's reply to a local read. */
async function hintsOf({ world, cluster }: Deployment, region: string): Promise<unknown> {
  let reply = "";
  cluster.replica(region).fromClient(encodeClientRequest(anyRead), (text) => void (reply = text ?? ""));
  await world.run(100);
  return JSON.parse(reply);
}

it.each([
  ["only that region writes", ["weur"], 300],
  ["all regions write", three, 500],
  ["two followers write rarely", ["enam", "weur"], 1_000],
])("[L33] a region that hears nothing causes no ballot if %s", async (_, writers, pauseMs) => {
  const deployment = await inUse(writers, pauseMs);
  cutOff(deployment.cluster, "weur", "deaf", "objects");
  await deployment.world.run(40_000);
  expect(deployment.takeovers, "[L33] ballots beside a healthy leader").toEqual([]);
  expect(deployment.failures).toBe(0);
});

it.each([
  ["enam", "weur"],
  ["weur", "enam"],
  ["apac-se", "weur"],
  ["sam", "enam"],
])("[L25] a put in %s outlasts a hang of the leader and of its relay in %s", async (region, relay) => {
  const deployment = await inUse([region], 300, "worldwide");
  for (const hung of ["wnam", relay]) deployment.hang(hung, true);
  await deployment.world.run(6_000);
  expect(deployment.longestMs("put", region), "[L25] the longest put in ms").toBeLessThanOrEqual(2_000);
  expect(deployment.failures).toBe(0);
});

it("[L25] a distant relay has the time to take over", async () => {
  const deployment = await Deployment.ledBy("wnam", "near");
  for (const region of ["wnam", "enam"]) {
    deployment.cluster.network.setRoundTrip(region, "weur", 300);
    deployment.cluster.network.setRoundTrip("weur", region, 300);
  }
  deployment.load(["enam"], 300);
  await deployment.world.run(2_000);
  deployment.hang("wnam", true);
  await deployment.world.run(6_000);
  expect(deployment.takeovers, "[L25] ballots").toMatchObject([{ region: "weur" }]);
});

it("[L43] a replica that is far behind asks the acceptors once for each page", async () => {
  const [slots, messagePageRows] = [100, 10];
  onTestFinished(lower({ messagePageRows }));
  const deployment = await Deployment.ledBy("wnam", "distant");
  const { world, cluster, driver } = deployment;
  cutOff(cluster, "weur", "both", "objects");
  driver.begin(async () => {
    for (let at = 0; at < slots; at += 1) await deployment.put("wnam");
  });
  await world.run(10_000);
  cluster.network.heal();
  cluster.network.lag("weur", 300);
  const callsBefore = deployment.acceptorCalls;
  driver.begin(async () => deployment.get("weur"));
  await world.run(6_000);
  expect(cluster.replica("weur").store.appliedSlot).toBeGreaterThan(slots);
  const rounds = (deployment.acceptorCalls - callsBefore) / three.length;
  // The barriers and the last few slots take further rounds.
  expect(rounds, "[L43] rounds of calls").toBeLessThanOrEqual((2 * slots) / messagePageRows);
});
