/** One region hangs, is cut off or is slow, while clients write, read, watch or hold a lock. The leader is in wnam. */
import type { Synod } from "../../../src/client/index.ts";
import { cutOff } from "../../../test/sim/faults/links.ts";
import { key, three } from "../../../test/sim/gray/deployment.ts";
import { startProgram } from "../../../test/sim/gray/library.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { changesIn } from "../../../workers/replica-client/watching/read-until.ts";
import { fromNow, readEvents } from "../../../workers/replica-client/watching/watching.ts";
import type { Figures } from "../comparison.ts";
import { mean } from "../statistics.ts";
import { failCalls } from "./failing-calls.ts";
import { withLibrary, type Scenario, type Scenarios } from "./scenario.ts";
import { proposals, Site, underTraffic, writers, writersAndReaders } from "./site.ts";

type Fault = (site: Site) => void;

function hang(...regions: readonly string[]): Fault {
  return (site) => regions.forEach((region) => site.hang(region, true));
}

function lag(region: string, ms: number): Fault {
  return ({ cluster }) => cluster.network.lag(region, ms);
}

/** The round trips to the leader's region grow in steps, until they are `ms` longer after `overMs`. */
function growingLag(ms: number, overMs: number): Fault {
  const steps = 50;
  return ({ world, cluster }) => {
    for (let step = 1; step <= steps; step += 1)
      world.after((overMs * step) / steps, () => cluster.network.lag("wnam", (ms * step) / steps));
  };
}

/** The leader's region hangs, and 5 % of the calls to the other regions fail. */
const hangBesideErrors: Fault = (site) => {
  site.hang("wnam", true);
  const others = site.cluster.objects.filter(({ region }) => region !== "wnam");
  failCalls(site.world, others, 0.05);
};

/** Gives the means of `count` runs, for a harm that most single runs escape. */
function repeated(count: number, scenario: Scenario): Scenario {
  return async (seed) => {
    const runs: Figures[] = [];
    for (let run = 0; run < count; run += 1) runs.push(await scenario(seed * count + run));

    const meanOf = (name: string): number => mean(runs.map((figures) => figures[name] ?? Number.NaN));
    return Object.fromEntries(Object.keys(runs[0] ?? {}).map((name) => [name, meanOf(name)]));
  };
}

const cutLinkToLeader: Fault = ({ cluster }) => {
  cluster.network.cut("weur", "wnam");
  cluster.network.cut("wnam", "weur");
};
const hangReplicaOfWatch: Fault = (site) => site.hang("weur", false);
const cutObjectsOfWatch: Fault = ({ cluster }) => cutOff(cluster, "weur", "both", "objects");

/** A client in weur watches a key that changes about every `gapMs`. */
function watchDuring(fault: Fault, gapMs: number): Scenario {
  return async (seed) => {
    const site = await Site.deployed(seed);
    const { world, cluster } = site;
    const eventsAt: number[] = [];
    const watch = async (context: RequestContext): Promise<never> => {
      const filter = changesIn([{ key, end: null }]);
      let from = await fromNow(context, filter);
      for (;;) {
        const page = await readEvents(context, filter, from);
        if (page.events.length > 0) eventsAt.push(world.now);
        from = page.next;
      }
    };
    // If the watch fails, its events stay out, and the figure shows that.
    cluster.gateway("weur").serve(watch, () => undefined);
    writers(["enam"], gapMs)(site);
    await world.run(world.between(6_000, 8_000));

    const firstWrite = site.calls.length;
    fault(site);
    await world.run(14_000);

    const nextEventAfter = (at: number): number => eventsAt.find((eventAt) => eventAt > at) ?? world.now;
    const delays = site.calls.slice(firstWrite).map(({ at }) => nextEventAfter(at) - at);
    return { "event, longest ms": Math.max(...delays) };
  };
}

/** A program in the region holds a lock with a ttl of 2 s while the leader's region hangs. */
function shortLockIn(region: string): Scenario {
  return async (seed) => {
    const site = await Site.deployed(seed);
    const { world } = site;
    const counts = { granted: 0, lost: 0 };
    const hold = async (synod: Synod): Promise<void> => {
      const lock = await synod.lock("l", { ttl: 2 });
      counts.granted += 1;
      lock.signal.addEventListener("abort", () => (counts.lost += 1));
    };

    return withLibrary(world, async () => {
      startProgram(site, region, hold, { seed });
      await world.run(world.between(2_000, 2_700));
      if (counts.granted === 0) throw new Error("the lock was not granted");

      site.hang("wnam", true);
      await world.run(3_000);
      return { "lost locks": counts.lost };
    });
  };
}

const everywhere = writersAndReaders(three, 300);
const leaderHangs = { fault: hang("wnam"), measuredMs: 4_000 };
const atFollowers = { traffic: writersAndReaders(["enam", "weur"], 500), measuredMs: 15_000 };

export const faultScenarios: Scenarios = {
  "hang, the leader's region": underTraffic({ ...leaderHangs, traffic: everywhere }),
  "hang, the leader's region, one writer": underTraffic({ ...leaderHangs, traffic: [writers(["enam"], 300)] }),
  "hang, the leader's region, a writer beside it": underTraffic({ ...leaderHangs, traffic: [writers(["wnam"], 300)] }),
  "hang, the leader's region, new gateways": underTraffic({
    ...leaderHangs,
    hasNewGateways: true,
    traffic: writersAndReaders(three, 500),
  }),
  "hang, the leader's region, while 5 % of the other calls fail": repeated(
    150,
    underTraffic({ traffic: [writers(["enam"], 500)], warmUpMs: 1_000, fault: hangBesideErrors, measuredMs: 6_000 }),
  ),
  "hang, a follower's region": underTraffic({ traffic: everywhere, fault: hang("weur"), measuredMs: 4_000 }),
  "hang, the leader and its relay of five regions": underTraffic({
    layout: "worldwide",
    traffic: [writers(["weur"], 300)],
    fault: hang("wnam", "enam"),
    measuredMs: 4_000,
  }),
  "hang, proposals beside it": underTraffic({
    traffic: [proposals("enam", 200)],
    fault: hang("enam"),
    measuredMs: 6_000,
  }),
  "hang, proposals elsewhere": underTraffic({
    traffic: [proposals("weur", 200)],
    fault: hang("enam"),
    measuredMs: 6_000,
  }),
  "hang, a watch with frequent changes": watchDuring(hangReplicaOfWatch, 500),
  "hang, a watch with rare changes": watchDuring(hangReplicaOfWatch, 4_000),
  "hang, a lock with a ttl of 2 s beside it": shortLockIn("wnam"),
  "hang, a lock with a ttl of 2 s elsewhere": shortLockIn("weur"),

  "cut, one link to the leader": underTraffic({ traffic: everywhere, fault: cutLinkToLeader, measuredMs: 6_000 }),
  "cut, the leader's objects": underTraffic({
    traffic: everywhere,
    fault: ({ cluster }) => cutOff(cluster, "wnam", "both", "objects"),
    measuredMs: 8_000,
  }),
  "cut, a follower's objects hear nothing": underTraffic({
    traffic: everywhere,
    fault: ({ cluster }) => cutOff(cluster, "weur", "deaf", "objects"),
    measuredMs: 8_000,
  }),
  "cut, a watch with frequent changes": watchDuring(cutObjectsOfWatch, 500),
  "cut, a watch with rare changes": watchDuring(cutObjectsOfWatch, 4_000),

  "slow region, the leader's links by 300 ms": underTraffic({ ...atFollowers, fault: lag("wnam", 300) }),
  "slow region, the leader's links by 600 ms": underTraffic({ ...atFollowers, fault: lag("wnam", 600) }),
  "slow region, the leader's links grow by 900 ms": underTraffic({ ...atFollowers, fault: growingLag(900, 4_500) }),
  "slow region, the leader's links creep up by 700 ms": underTraffic({
    traffic: [writers(["enam", "weur"], 500)],
    fault: growingLag(700, 14_000),
    measuredMs: 25_000,
  }),
  "slow region, the leader stutters": underTraffic({ ...atFollowers, fault: (site) => site.stutter("wnam", true) }),
  "slow region, the nearest replica stutters": underTraffic({
    traffic: [writers(["weur"], 400)],
    fault: (site) => site.stutter("weur", false),
    measuredMs: 15_000,
  }),
  "slow region, a follower's links by 600 ms": underTraffic({
    traffic: writersAndReaders(three, 600),
    fault: lag("weur", 600),
    measuredMs: 15_000,
  }),
  "slow region, the links of the only region that writes": underTraffic({
    traffic: [writers(["wnam"], 150)],
    fault: lag("wnam", 600),
    measuredMs: 40_000,
  }),
};
