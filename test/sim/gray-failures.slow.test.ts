/**
 * Regions and replicas that hang, are slow or lose messages in one direction: how long callers wait. The round trips are
 * 60, 80 and 100 ms, and wnam leads at first. Time is virtual, so the bounds do not depend on the machine.
 */
import { describe, expect, it } from "vitest";
import { defaultSettings } from "../../src/store/jobs/storage/record.ts";
import { Deployment, three } from "./gray/deployment.ts";

type Action = (deployment: Deployment) => void;

const loads = {
  /** It writes too rarely to attract the leadership. */
  "a lone writer": (one) => one.load(["enam"], 200),
  /** These writes go straight to the leader. */
  "many writers": (one) => one.load([...three, ...three, ...three, ...three], 0),
  "writers and readers": (one) => one.load(three, 20, true),
} as const satisfies Record<string, Action>;

/** @returns the deployment, `ms` after the fault has begun under the load. */
async function after(ms: number, load: Action, fault: Action): Promise<Deployment> {
  const deployment = await Deployment.ledBy("wnam", "distant");
  load(deployment);
  await deployment.world.run(1_500);
  fault(deployment);
  await deployment.world.run(ms);
  expect(deployment.failures).toBe(0);
  return deployment;
}

function expectWithin(mostMs: number, deployment: Deployment, what: string, regions: readonly string[]): void {
  const longestMs = Math.max(...regions.map((region) => deployment.longestMs(what, region)));
  expect(deployment.count(what)).toBeGreaterThan(0);
  expect(longestMs, `[L25] the longest ${what} in ms`).toBeLessThanOrEqual(mostMs);
}

const every = (deployment: Deployment, gapMs: () => number, work: () => void): void => {
  work();
  deployment.world.after(gapMs(), () => {
    if (deployment.driver.running) every(deployment, gapMs, work);
  });
};

const hangsInTurn: Action = (one) => {
  one.hang("wnam", true, 1_500);
  one.world.after(4_600, () => one.hang(one.lastLeader ?? "", true));
};
const slowsGradually: Action = (one) => {
  let lagMs = 0;
  every(
    one,
    () => 100,
    () => one.cluster.network.lag("wnam", (lagMs = Math.min(900, lagMs + 20))),
  );
};

describe.each(Object.entries(loads))("[L25] [L33] with %s", (name, load) => {
  const others = ["enam", "weur"];

  it.each<[string, Action, readonly string[], number]>([
    ["the leader's region hangs", (one) => one.hang("wnam", true), three, 750],
    ["only its replica hangs", (one) => one.hang("wnam", false), three, 750],
    ["the next leader hangs too", hangsInTurn, three, 1_000],
    [
      "the leader hangs for 1 s in every 2",
      (one) =>
        every(
          one,
          () => 2_000,
          () => one.hang("wnam", true, 1_000),
        ),
      three,
      750,
    ],
    ["a follower hangs", (one) => one.hang("weur", true), three, 750],
    ["the leader is 300 ms slower", (one) => one.cluster.network.lag("wnam", 300), others, 1_150],
    ["the leader is 900 ms slower", (one) => one.cluster.network.lag("wnam", 900), others, 1_000],
    ["messages to the leader are lost", (one) => one.cluster.network.cut("enam", "wnam"), three, 750],
    ["messages from the leader are lost", (one) => one.cluster.network.cut("wnam", "enam"), three, 1_300],
  ])("no caller waits long if %s", async (_, fault, regions, mostMs) => {
    const deployment = await after(fault === hangsInTurn ? 6_000 : 2_000, load, fault);
    expectWithin(mostMs, deployment, "put", regions);
    if (name === "writers and readers") expectWithin(mostMs, deployment, "get", regions);
  });

  it("[L23] a leader that slows down gradually hands over, and writes become fast again", async () => {
    const deployment = await after(12_000, load, slowsGradually);
    // The lag delays a put on its way to the leader, and in its batch. Among many puts, it can await an earlier batch.
    const mostMs = 300 + (name === "many writers" ? 3 : 2) * 900;
    expectWithin(mostMs, deployment, "put", others);
    if (name === "writers and readers") expectWithin(mostMs, deployment, "get", others);
    expect(others).toContain(deployment.lastLeader);
    expect(deployment.medianMs("enam")).toBeLessThanOrEqual(300);
  });

  it.each<[string, Action]>([
    ["quiet", () => undefined],
    ["jittery", (one) => void (one.noiseMs = () => one.world.between(0, 50))],
  ])("a %s cluster starts no ballot", async (_, noise) => {
    const deployment = await after(name === "a lone writer" ? 30_000 : 4_000, load, noise);
    expect(deployment.takeovers, "[L33] ballots without a failure").toEqual([]);
  });
});

it("[L33] a leader that is late for one region, and still completes batches, stays", async () => {
  const deployment = await after(3_000, loads["many writers"], (one) => one.cluster.network.cut("enam", "wnam"));
  expect(deployment.takeovers, "[L33] ballots without a failure").toEqual([]);
});

describe("[L25] the first write after a minute without requests", () => {
  const evict: Action = ({ cluster }) => {
    for (const region of three) {
      cluster.replica(region).restart();
      cluster.acceptor(region).restart();
      cluster.gateway(region).endIsolate();
    }
  };

  it.each<[string, string, Action, number]>([
    ["awake", "enam", () => undefined, 1_000],
    ["asleep", "enam", evict, 1_000],
    ["asleep", "wnam", evict, 1_100],
  ])("finds the objects %s and the leader hung, through a gateway in %s", async (_, region, change, mostMs) => {
    const deployment = await Deployment.ledBy("wnam", "distant");
    await deployment.world.run(60_000);
    change(deployment);
    deployment.hang("wnam", true);
    deployment.driver.begin(async () => deployment.put(region));
    await deployment.world.run(6_000);
    expect(deployment.failures).toBe(0);
    expectWithin(mostMs, deployment, "put", [region]);
  });
});

describe.each([
  ["the leader", "wnam", "weur"],
  ["the leader beside its gateway", "wnam", "wnam"],
  ["a follower beside its gateway", "weur", "weur"],
])("[L32] if %s hangs", (_, hung, region) => {
  /**
   * A caller in `region` waits for something. The replica hangs, and a client in enam then causes what is awaited.
   * @returns the ms from that request until the end of the wait.
   */
  async function noticedAfterMs(
    wait: (one: Deployment) => Promise<unknown>,
    cause: (one: Deployment) => Promise<unknown>,
  ) {
    let [causedAt, noticedAt] = [0, Infinity];
    const waiter: Action = (one) =>
      one.driver.begin(async () => {
        await wait(one);
        noticedAt = one.world.now;
      });
    await after(6_000, waiter, (one) => {
      one.hang(hung, false);
      expect(noticedAt).toBe(Infinity);
      causedAt = one.world.now;
      one.driver.begin(async () => {
        await cause(one);
      });
    });
    return noticedAt - causedAt;
  }
  const late = "[L32] the wait in ms";

  it("a watch gets its event", async () => {
    const wait = async (one: Deployment) => expect(await one.watch(region)).toMatchObject({ answer: { events: [{}] } });
    expect(await noticedAfterMs(wait, async (one) => one.put("enam")), late).toBeLessThanOrEqual(1_000);
  });

  it("a waiting worker gets its job, in its first attempt", async () => {
    const work = async (one: Deployment): Promise<void> => {
      let jobs: readonly object[] = [];
      while (jobs.length === 0)
        ({ jobs } = await one.send<{ jobs: object[] }>(region, "POST /queues/q/claims", { wait: 20 }));
      expect(jobs).toMatchObject([{ attempt: 1 }]);
    };
    const enqueue = async (one: Deployment) => one.send("enam", "POST /queues/q/jobs", { data: 1 });
    expect(await noticedAfterMs(work, enqueue), late).toBeLessThanOrEqual(1_500);
  });

  it("a pushed job starts", async () => {
    const handler = async (one: Deployment): Promise<void> => {
      const settings = {
        ...defaultSettings,
        push: { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 60_000 },
      };
      await one.driver.write("operator", { type: "jobs", command: { type: "configure", queue: "q", settings } });
      await new Promise<void>((resolve) => {
        one.pushTarget = async () => new Promise(() => resolve());
      });
    };
    const enqueue = async (one: Deployment) => one.send(region, "POST /queues/q/jobs", { data: 1 });
    expect(await noticedAfterMs(handler, enqueue), late).toBeLessThanOrEqual(1_500);
  });

  it("a waiter gets the lock", async () => {
    let token = 0;
    const wait = async (one: Deployment): Promise<void> => {
      ({ token } = await one.send<{ token: number }>("enam", "POST /locks/l", { ttl: 30 }));
      await one.send(region, "POST /locks/l", { ttl: 30, wait: 20 });
    };
    const release = async (one: Deployment) => one.send("enam", `DELETE /locks/l/${token}`);
    expect(await noticedAfterMs(wait, release), late).toBeLessThanOrEqual(1_200);
  });

  it("renewals that the leader may delay go on, and the lease stays", async () => {
    const renewals: Action = (one) =>
      one.driver.begin(async () => {
        const { id } = await one.send<{ id: string }>(region, "POST /leases", { ttl: 10 });
        const renew = async () => one.send(region, `PUT /leases/${id}`, undefined, { "synod-renewal": "wait" });
        await one.driver.pause(1_500);
        one.repeat(3_300, async () => one.time("renewal", region, renew));
      });
    expectWithin(1_200, await after(15_000, renewals, (one) => one.hang(hung, false)), "renewal", [region]);
  });
});

it("[L32] an idle worker and an idle watch stay at a healthy replica, and write nothing", async () => {
  const idle: Action = (one) => {
    one.repeat(0, async () => one.send("weur", "POST /queues/q/claims", { wait: 20 }));
    one.repeat(0, async () => one.watch("enam"));
  };
  let applied = 0;
  const deployment = await after(60_000, idle, (one) => {
    applied = one.cluster.replica("wnam").store.appliedSlot;
    one.noiseMs = () => one.world.between(0, 50);
  });
  expect(deployment.cluster.replica("wnam").store.appliedSlot, "[L32] slots of an idle worker").toBe(applied);
});
