/** Reads whose barrier runs during the check of their API token. Each reaches a new gateway. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import type { RestoreCommand } from "../../../src/store/restore/command.ts";
import { textOf } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { read } from "../../../workers/replica-client/reads.ts";
import { admitToken, digestAtOnce } from "../../support/gateway/http.ts";
import { backUp, commandsOf, newStore, restoring } from "../../unit/store/restore/driver.ts";
import { key, three } from "./deployment.ts";
import { plainGet, readUnderFaults, write } from "./early-reads.ts";
import { calls, home, libraryGet, QuietApp, type Call } from "./quiet-app.ts";

beforeEach(digestAtOnce);

/** This replica does not lead. */
const follower = "weur";
const reads = Object.entries<Call>({ lookup: calls.lookup, get: plainGet, "get of the library": libraryGet });

/** Each replica has stored the set, as in an old namespace. Commits take no time, so that times are exact. */
async function deployed(): Promise<QuietApp> {
  const app = await QuietApp.deployed(1, "cities", 0);
  for (const region of three) await app.msOf(plainGet, app.newGateway(region));
  await app.world.run(5_000);
  return app;
}

/** The follower learns of writes only if it asks the acceptors. */
function deafen(app: QuietApp): void {
  app.cluster.replica(follower).fromPeer = () => undefined;
}

async function valueIn(context: RequestContext): Promise<string | null> {
  const { entry } = (await read(context, { type: "linearizable" }, { type: "get", key }, "entry")).result;
  return entry === null ? null : textOf(entry.value);
}

/** Admits a get at a new gateway beside the follower, and lets its barrier end. `route` then stands for its handler. */
async function afterBarrier<Result>(
  app: QuietApp,
  route: (context: RequestContext) => Promise<Result>,
): Promise<Result | null> {
  const serve = async (arrived: RequestContext): Promise<Result> => {
    const context = await admitToken(arrived, new Request("http://127.0.0.1/kv/k"), app.token.secret, false);
    expect(await context.earlyBarrier?.slot).toBeGreaterThan(0);
    return route(context);
  };
  const gateway = app.newGateway(follower);
  const heard = await app.finish(async () => app.driver.hear<Result>((tell) => gateway.serve(serve, tell), 60_000));
  return heard?.type === "answer" ? heard.answer : null;
}

const rowsOf = ({ cluster }: QuietApp): number => cluster.objects.reduce((sum, { sql }) => sum + sql.changes, 0);

describe("[R20] a read with an early barrier", () => {
  it.each(reads)("a %s waits for one barrier, and causes no other", async (_, call) => {
    const app = await deployed();
    const oneBarrierMs = await app.msOf({ ...call, isLocal: true }, app.newGatewayIn("London"));
    const before = rowsOf(app);
    expect(await app.msOf(call, app.newGatewayIn("London"))).toBeLessThan(1.25 * oneBarrierMs);
    expect(rowsOf(app) - before).toBe(2);
  });

  it("misses no write under faults", async () => {
    const { missed, early } = await readUnderFaults(1, 12_000);
    expect(missed, "[R20] reads that have missed a write").toEqual([]);
    expect(early).toBeGreaterThan(10);
  });

  it("is only the first read of its request", async () => {
    const app = await deployed();
    deafen(app);
    const second = await afterBarrier(app, async (context) => {
      await valueIn(context);
      await write(app, "later");
      return valueIn(context);
    });
    expect(second, "[R20] the value of a second read").toBe("later");
  });

  it.each(["restart", "wipe", "restore"] as const)("sees the last write after a %s of its replica", async (fault) => {
    const app = await deployed();
    const replica = app.cluster.replica(follower);
    replica.backUp();
    deafen(app);
    await app.finish(async () => write(app, "last"));
    const value = await afterBarrier(app, async (context) => {
      replica[fault]();
      return valueIn(context);
    });
    expect(value, "[R20] the value after a fault of the replica").toBe("last");
  });

  it("[Y1] sees the start and the end of a restore, of which its replica has not heard", async () => {
    const app = await deployed();
    deafen(app);
    const statusAfter = async (commands: readonly RestoreCommand[]): Promise<number> =>
      app.finish(async () => {
        for (const command of commands) await app.driver.write("operator", restoring(command), { region: home });
        return (await app.ask(plainGet, app.newGateway(follower))).status;
      });
    expect(await statusAfter([{ type: "close" }])).toBe(503);
    expect(await statusAfter(commandsOf(backUp(newStore())))).toBe(404);
  });

  it("[E17] shows no expired key", async () => {
    const app = await deployed();
    await app.msOf({ ...calls.put, path: "/kv/k?ttl=5" });
    await app.world.run(5_010);
    const { status } = await app.finish(async () => app.ask(plainGet, app.newGateway(follower)));
    expect(status, "[E17] the status of an expired key").toBe(404);
  });

  it("[E17] gets no expired key from another replica, whose clock stands still", async () => {
    const app = await deployed();
    await app.msOf({ ...calls.put, path: "/kv/k?ttl=5" });
    const other = app.cluster.replica("wnam");
    await app.msOf(plainGet, app.newGateway("wnam"));
    other.clock.freeze();
    other.fromPeer = () => undefined;
    await app.world.run(4_000);
    // The barrier ends before the key does, so both replicas have its slot.
    const value = await afterBarrier(app, async (context) => {
      await app.driver.pause(2_000);
      return valueIn({ ...context, replicas: ["wnam"] });
    });
    expect(value, "[R20] the status from another replica").toBeNull();
  });

  it("goes to the next replica after the usual wait, if only its own replica hangs", async () => {
    const app = await deployed();
    app.cluster.replica(follower).hang.begin();
    expect(await app.msOf(plainGet, app.newGateway(follower))).toBeLessThan(1_000);
  });

  it("does not make the next read of its gateway seem late", async () => {
    const app = await deployed();
    const gateway = app.newGateway(follower);
    await app.msOf(plainGet, gateway);
    const before = app.cluster.gatewayCalls;
    await app.msOf(plainGet, gateway);
    expect(app.cluster.gatewayCalls - before).toBe(1);
  });
});

describe("[R20] [Z2] a stranger", () => {
  // A replica that has just started asks all three acceptors, because it does not know which are quick.
  it.each([
    [2, false],
    [3, true],
  ])("reads nothing, and causes %i rows at a new gateway (objects sleep: %s)", async (rows, sleeps) => {
    const app = await deployed();
    await app.finish(async () => app.send(home, `DELETE /tokens/${app.token.id}`));
    if (sleeps) await app.sleep(() => 300);
    const messages: string[] = [];
    for (const replica of app.cluster.replicas.values()) {
      const receive = replica.fromClient.bind(replica);
      replica.fromClient = (message, ...rest) => (messages.push(message), receive(message, ...rest));
    }

    const [before, gateway] = [rowsOf(app), app.newGatewayIn("London")];
    for (const [, call] of [...reads, ...reads])
      expect((await app.finish(async () => app.ask(call, gateway))).status).toBe(401);
    await app.world.run(60_000);
    expect(messages).toEqual([expect.stringContaining('"query":{"type":"position"}')]);
    expect(rowsOf(app) - before).toBe(rows);
  });
});

it("[R20] [L37] a named namespace gets an early barrier only from a gateway that knows it", async () => {
  const app = await deployed();
  const gateway = app.newGateway();
  const hasBarrier = async (isKnown: boolean): Promise<unknown> => {
    const admit = async (arrived: RequestContext): Promise<boolean> => {
      if (isKnown) arrived.memory.namespaces.listed.set("shop", arrived.now());
      const request = new Request("http://127.0.0.1/ns/shop/kv/k");
      const context = await admitToken({ ...arrived, namespace: "shop" }, request, app.token.secret, false);
      return context.earlyBarrier !== undefined;
    };
    await app.world.run(2 * limits.gateway.quietMs);
    return app.finish(async () => app.driver.hear((tell) => gateway.serve(admit, tell), 5_000));
  };
  expect([await hasBarrier(false), await hasBarrier(true)]).toMatchObject([{ answer: false }, { answer: true }]);
});

it.each(["Sydney", "Johannesburg"] as const)("[L38] the check of a token from %s is not copied", async (city) => {
  const app = await QuietApp.deployed(1, "cities", 40);
  const before = app.system.gatewayCalls;
  for (let round = 0; round < 5; round += 1) await app.msOf(calls.time, app.newGatewayIn(city));
  const near = app.system.gatewayCalls;
  for (let round = 0; round < 5; round += 1) await app.msOf(calls.time, app.newGatewayIn("Virginia"));
  expect(near - before, "[L38] calls for a far check").toBe(app.system.gatewayCalls - near);
});
