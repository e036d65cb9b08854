/** Requests with an API token, at new gateways, to objects that sleep or hang. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { digestAtOnce, type HttpAnswer } from "../../support/gateway/http.ts";
import { putToSleep } from "../faults/sleep.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { Deployment, three } from "./deployment.ts";
import { calls, home, QuietApp, type Call } from "./quiet-app.ts";

beforeEach(digestAtOnce);

const { proposal, lookup, put } = calls;
const lock: Call = {
  method: "POST",
  path: "/locks/l",
  body: '{"ttl":10}',
  headers: { "content-type": "application/json" },
};
const mainCalls = Object.entries<Call>({ proposal, lookup, put, lock });
const countAwake = (objects: Iterable<QuietApp["objects"][number]>): number =>
  [...objects].filter(({ hang }) => !hang.isAsleep).length;
const awakeIn = ({ cluster }: QuietApp): number => countAwake(cluster.objects);

/** A new gateway that has checked the token, so that it starts no object early. */
async function checkedGateway(app: QuietApp, region = home): Promise<GatewayNode> {
  const gateway = app.newGateway(region);
  await app.msOf(calls.time, gateway);
  return gateway;
}

describe("[L37] a sleeping deployment", () => {
  it.each(mainCalls)("a %s waits for one start, wherever the last leader is", async (_, call) => {
    const startMs = 1_800;
    for (const region of [home, "weur"]) {
      const app = await QuietApp.deployed();
      // Every replica has stored the set, as in an old namespace.
      for (const one of three) await app.msOf(lookup, app.newGateway(one));
      await app.sleep(() => startMs);
      const tookMs = await app.msOf(call, app.newGateway(region));
      expect(Math.floor(tookMs / startMs), "[L37] starts in a row").toBe(1);
    }
  });

  it.each<Call>([
    { method: "GET", path: "/attention" },
    { method: "GET", path: "/v1/status/leader" },
    { ...lock, path: "/batch?consistency=local", body: '{"operations":[{"put":{"key":"k","value":"v"}}]}' },
  ])("$method $path looks like a read, but starts all objects", async (call) => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 1_000);
    await app.finish(async () => Promise.race([app.ask(call), app.driver.pause(200)]));
    expect(awakeIn(app), "[L37] objects that start").toBe(6);
  });

  it("a lookup waits for one start if its nearest region hangs", async () => {
    const app = await QuietApp.deployed();
    for (const one of three) await app.msOf(lookup, app.newGateway(one));
    await app.sleep(() => 1_000);
    app.hangRegion(home);
    expect(Math.floor((await app.msOf(lookup)) / 1_000), "[L37] starts in a row").toBe(1);
  });

  it("a lookup whose token is found in time starts no second replica", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 10);
    await app.msOf({ ...lookup, path: "/kv/k" });
    await app.world.run(1_000);
    expect(countAwake(app.cluster.replicas.values()), "[L37] objects that start").toBe(1);
  });

  it.each([put, lock])("$method $path wakes the last leader together with the nearest replica", async (call) => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 1_000, app.cluster.objects);
    const gateway = await checkedGateway(app, "weur");
    await app.finish(async () => Promise.race([app.ask(call, gateway), app.driver.pause(500)]));
    expect(awakeIn(app), "[L37] objects that start").toBe(6);
  });

  it.each([
    [20_000, put, 1],
    // The system namespace is not quiet yet, so its replica and acceptors start in a row.
    [12_000, proposal, 2],
  ])("a gateway that has paused for %i ms wakes the objects too", async (pauseMs, earlier, starts) => {
    const app = await QuietApp.deployed();
    const gateway = app.newGateway();
    await app.msOf(earlier, gateway);
    await app.world.run(pauseMs);
    for (const object of app.objects) putToSleep(object, 1_000);
    expect(Math.floor((await app.msOf(put, gateway)) / 1_000), "[L37] starts in a row").toBe(starts);
  });

  it("a revoked token wakes no object of a named namespace", async () => {
    const app = await QuietApp.deployed();
    await app.finish(async () => app.send(home, `DELETE /tokens/${app.token.id}`));
    await app.sleep(() => 300);
    for (const [, call] of mainCalls)
      expect((await app.finish(async () => app.ask({ ...call, path: `/ns/shop${call.path}` }))).status).toBe(401);
    expect(awakeIn(app), "[L37] objects that a stranger has woken").toBe(0);
  });

  it("a checked token without the permission wakes no object of the namespace", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 300);
    const gateway = await checkedGateway(app);
    const { status } = await app.finish(async () => app.ask({ method: "GET", path: "/queues/q" }, gateway));
    await app.world.run(1_000);
    expect(status).toBe(403);
    expect(awakeIn(app), "[L37] objects that a stranger has woken").toBe(0);
  });

  it("a local read with a checked token wakes only its replica", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 300);
    await app.msOf({ method: "GET", path: "/kv/k?consistency=local" }, await checkedGateway(app));
    expect(awakeIn(app)).toBe(1);
  });

  it.each([
    { ...proposal, acceptors: 3, replicas: 0 },
    { ...lookup, acceptors: 3, replicas: 1 },
    { method: "GET", path: "/kv/k?consistency=local", acceptors: 0, replicas: 1 },
    { method: "GET", path: "/kv/k?consistency=local&max-age=1000", acceptors: 3, replicas: 1 },
    { ...calls.time, acceptors: 0, replicas: 0 },
    { method: "GET", path: "/monitor", acceptors: 3, replicas: 3 },
    { ...put, acceptors: 3, replicas: 3 },
  ])("$method $path starts only what it needs during its token's check", async ({ acceptors, replicas, ...call }) => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 1_000);
    await app.finish(async () => Promise.race([app.ask(call), app.driver.pause(200)]));
    const started = {
      acceptors: countAwake(app.cluster.acceptors.values()),
      replicas: countAwake(app.cluster.replicas.values()),
    };
    expect(started, "[L37] objects that start").toEqual({ acceptors, replicas });
  });

  it("a put after a proposal still wakes the replicas together", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 1_000);
    const gateway = app.newGateway("weur");
    await app.msOf(proposal, gateway);
    await app.finish(async () => Promise.race([app.ask(put, gateway), app.driver.pause(500)]));
    expect(awakeIn(app), "[L37] objects that start").toBe(6);
  });

  it.each<Call>([
    lock,
    { ...put, path: "/v1/kv/k" },
    { ...put, path: "/v1/agent/service/register", body: '{"Name":"web"}' },
  ])("$method $path through `local` wakes all objects with its first read", async (call) => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 1_000);
    const request = new Request(`http://127.0.0.1${call.path}`, call);
    await app.finish(async () => app.driver.hear((tell) => app.newGateway("weur").fetch(request, tell), 500));
    expect(awakeIn(app), "[L37] objects that start").toBe(6);
  });

  it("concurrent requests at one gateway wake the acceptors once", async () => {
    const app = await QuietApp.deployed();
    const gateway = app.newGateway();
    const before = app.cluster.gatewayCalls;
    await app.finish(async () => Promise.all(Array.from({ length: 10 }, async () => app.ask(lookup, gateway))));
    expect(app.cluster.gatewayCalls - before, "[L37] calls of a burst").toBeLessThanOrEqual(10 + three.length);
  });

  it("a warm gateway makes one call for a put and one for its token, however slow the majority is", async () => {
    const app = await QuietApp.deployed();
    const gateway = app.newGateway();
    app.cluster.network.lag(home, 250);
    await app.msOf(put, gateway);
    for (let round = 0; round < 4; round += 1) {
      await app.world.run(limits.tokens.tokenGoodMs);
      const before = app.cluster.gatewayCalls + app.system.gatewayCalls;
      await app.msOf(put, gateway);
      expect(app.cluster.gatewayCalls + app.system.gatewayCalls - before, "[L37] calls of a warm gateway").toBe(2);
    }
  });

  it("stays asleep after a cold request", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => 300);
    await app.msOf(put);
    await app.sleep(() => 300);
    await app.world.run(3_600_000);
    expect(app.objects.filter(({ hang }) => !hang.isAsleep).length).toBe(0);
  });
});

describe("[L38] a new gateway beside a hanging region", () => {
  const usualWaitMs = limits.gateway.signGapMs + limits.log.slowMs;

  it.each(mainCalls)("a %s waits once, and briefly", async (_, call) => {
    const timeFrom = async (region: string): Promise<number> => {
      const app = await QuietApp.deployed();
      app.hangRegion(home);
      await app.msOf(put);
      await app.world.run(1_000);
      return app.msOf(call, app.newGateway(region));
    };
    expect((await timeFrom(home)) - (await timeFrom("wnam")), "[L38] the wait in ms").toBeLessThan(usualWaitMs);
  });

  it("the replica that gets the first put takes over without a wait of its own", async () => {
    const app = await QuietApp.deployed();
    app.hangRegion(home);
    const firstMs = await app.msOf(put);
    expect(firstMs - (await app.msOf(put)), "[L38] the takeover in ms").toBeLessThan(usualWaitMs);
    expect(app.takeovers.map(({ region }) => region)).toEqual(["wnam"]);
  });

  it("the leader stays if only the system namespace's replica hangs", async () => {
    const app = await QuietApp.deployed();
    app.system.replica(home).hang.begin();
    await app.msOf(put);
    expect(app.takeovers, "[L38] takeovers from a healthy leader").toEqual([]);
  });
});

describe.each([11_000, 100_000])("[L38] a gateway that has paused for %i ms", (pauseMs) => {
  it.each([put, lock])("$method $path keeps the leader if the token's replica starts slowly", async (call) => {
    const app = await QuietApp.deployed();
    const gateway = app.newGateway();
    await app.msOf(put, gateway);
    await app.world.run(pauseMs);
    putToSleep(app.system.replica(home), 1_200);
    await app.msOf(call, gateway);
    expect(app.takeovers, "[L38] needless takeovers").toEqual([]);
  });
});

describe("[F11] the first put of a namespace", () => {
  async function firstPut(startMs: number, slowRegions = ["weur"]): Promise<HttpAnswer | null> {
    const { cluster, driver, world } = new Deployment("atlantic");
    for (const region of slowRegions) putToSleep(cluster.acceptor(region), startMs);
    const request = new Request(`http://127.0.0.1${put.path}`, put);
    const answers: HttpAnswer[] = [];
    driver.begin(async () => {
      await driver.pause(0);
      const heard = await driver.hear<HttpAnswer>((tell) => cluster.newGateway(home).fetch(request, tell), 5_000);
      if (heard?.type === "answer") answers.push(heard.answer);
    });
    await world.run(6_000);
    return answers[0] ?? null;
  }

  it.each([2_200, 3_300])("waits for one acceptor that starts in %i ms", async (startMs) => {
    expect((await firstPut(startMs))?.status).toBe(201);
  });

  it.each([2_200, 3_300])("waits for two acceptors that start in %i ms", async (startMs) => {
    expect((await firstPut(startMs, ["enam", "weur"]))?.status).toBe(201);
  });

  it("is not applied if that acceptor misses the deadline", async () => {
    expect((await firstPut(60_000))?.text).toMatch(/"founding-incomplete".*"not-applied"/);
  });
});

describe.each([2_200, 3_300])("[F11] a start of %i ms", (startMs) => {
  it.each(mainCalls)("fails no %s", async (_, call) => {
    const app = await QuietApp.deployed();
    await app.sleep(() => startMs);
    const { status } = await app.finish(async () => app.ask(call));
    expect(status, "[F11] the status after a slow start").toBeLessThan(300);
  });

  it("fails no proposal whose acceptors begin to start only with its first message", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => startMs, app.cluster.objects);
    const gateway = await checkedGateway(app);
    const { status } = await app.finish(async () => app.ask(proposal, gateway));
    expect(status, "[F11] the status after a slow start").toBe(201);
  });

  // A proposal's first calls stay open (P14). A read's calls time out, so it must repeat its search.
  it("fails no read of a decision", async () => {
    const app = await QuietApp.deployed();
    await app.finish(async () => app.ask(proposal));
    await app.sleep(() => startMs, app.cluster.objects);
    const gateway = await checkedGateway(app);
    const { status } = await app.finish(async () => app.ask({ method: "GET", path: proposal.path }, gateway));
    expect(status, "[F11] the status after a slow start").toBe(200);
  });

  it("fails no put at a replica that starts sooner, and has not stored the set", async () => {
    const app = await QuietApp.deployed();
    await app.sleep(() => startMs, [...app.cluster.acceptors.values()]);
    const gateway = await checkedGateway(app, "wnam");
    app.cluster.replica("wnam").wipe();
    // After this start, the gateway has no time left to repeat the search itself.
    app.cluster.replica("wnam").hang.sleep(450);
    const { status } = await app.finish(async () => app.ask(put, gateway));
    expect(status, "[F11] the status after a slow start").toBe(200);
  });
});

// If the other replicas run, they get copies of the put, and hide a failure of the first one.
it("[F11] a replica without the set keeps a put after its first search has timed out", async () => {
  const app = await QuietApp.deployed();
  await app.sleep(() => 2_600, [...app.cluster.acceptors.values()]);
  const gateway = await checkedGateway(app, "wnam");
  app.cluster.replica("wnam").wipe();
  app.cluster.replica("wnam").hang.sleep(450);
  for (const other of ["enam", "weur"]) putToSleep(app.cluster.replica(other), 60_000);
  const { status } = await app.finish(async () => app.ask(put, gateway));
  expect(status, "[F11] the status after a slow start").toBe(200);
});

describe.each([1, 2, 3, 4, 5, 6])("with random starts, seed %i", (seed) => {
  /** With every second seed, one region hangs. */
  async function sleepingApp(): Promise<QuietApp> {
    const app = await QuietApp.deployed(seed);
    const { world } = app;
    await app.sleep(() => world.between(0, 1_500));
    app.noiseMs = () => world.between(0, 20);
    if (seed % 2 === 0) app.hangRegion(world.pick(three));
    return app;
  }

  it("[P8] 50 new gateways that propose for one id all get one of their values", async () => {
    const app = await sleepingApp();
    const values = Array.from({ length: 50 }, (_, at) => `value ${at}`);
    const answers = await app.finish(async () =>
      Promise.all(values.map(async (body) => app.ask({ ...proposal, body }, app.newGateway(app.world.pick(three))))),
    );
    expect(
      answers.filter(({ status }) => status >= 300),
      "[P8] failed proposals",
    ).toEqual([]);
    const winners = values.filter((_, at) => answers[at]?.status === 201);
    expect(winners).toHaveLength(1);
    expect([...new Set(answers.map(({ text }) => /value \d+/.exec(text)?.[0]))]).toEqual(winners);
  });

  it("[Z11] a revoked token fails at once at new gateways, and after 10 s at a warm one", async () => {
    const app = await sleepingApp();
    const warm = app.newGateway();
    await app.msOf(put, warm);
    // This replica hears nothing of the revocation, unless it asks the acceptors.
    app.system.replica("weur").fromPeer = () => undefined;
    await app.finish(async () => app.send(home, `DELETE /tokens/${app.token.id}`));
    const revokedAt = app.world.now;
    const answers = await app.finish(async () =>
      Promise.all(three.map(async (one) => app.ask(put, app.newGateway(one)))),
    );
    await app.world.run(revokedAt + limits.tokens.tokenGoodMs - app.world.now);
    answers.push(await app.finish(async () => app.ask(put, warm)));
    expect(
      answers.map(({ status }) => status),
      "[Z11] answers to a revoked token",
    ).toEqual([401, 401, 401, 401]);
  });
});
