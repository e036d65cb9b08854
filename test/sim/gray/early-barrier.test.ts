/** Reads whose barrier runs during the check of their API token. Each reaches a new gateway. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import type { RestoreCommand } from "../../../src/store/restore/command.ts";
import { slot } from "../../../src/support/brand.ts";
import { textOf, utf8 } from "../../../src/support/bytes.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { read } from "../../../workers/replica-client/reads.ts";
import { askReplicas } from "../../../workers/replica-client/stages.ts";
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

/** Collects the messages that gateways send to the namespace's replicas from now on. */
function messagesTo({ cluster }: QuietApp): readonly string[] {
  const messages: string[] = [];
  for (const replica of cluster.replicas.values()) {
    const receive = replica.fromClient.bind(replica);
    replica.fromClient = (message, ...rest) => (messages.push(message), receive(message, ...rest));
  }
  return messages;
}

/** The context with other facts about its barrier. */
const altered = (context: RequestContext, facts: Partial<RequestContext["earlyBarrier"]>): RequestContext => ({
  ...context,
  ...(context.earlyBarrier && { earlyBarrier: { ...context.earlyBarrier, ...facts } }),
});

const localGet = { type: "read", consistency: { type: "local", maxAgeMs: null }, query: { type: "get", key } } as const;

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

  it("sees a write that was acknowledged before the client streamed the batch's body", async () => {
    const app = await deployed();
    deafen(app);
    const { text } = await app.finish(async () => {
      const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
      const headers = { ...libraryGet.headers, "transfer-encoding": "chunked" };
      const streamed = { ...libraryGet, headers, body: readable, duplex: "half" } as unknown as Call;
      const answer = app.ask(streamed, app.newGateway(follower));
      await app.driver.pause(1_000);
      await write(app, "later");
      const writer = writable.getWriter();
      void writer.write(utf8(libraryGet.body ?? "")).then(async () => writer.close());
      return answer;
    });
    expect(text, "[R20] the value for a streamed body").toContain('"value":"later"');
  });

  it("runs another barrier unless the early one holds for it", async () => {
    const app = await deployed();
    deafen(app);
    const routes: Record<string, (context: RequestContext) => Promise<string | null>> = {
      "after a local read": async (context) => askReplicas(context, localGet).then(async () => valueIn(context)),
      "in another namespace": async (context) => valueIn(altered(context, { namespace: "shop" })),
      "behind the slot": async (context) => valueIn(altered(context, { slot: Promise.resolve(slot(1_000_000)) })),
      "beside a local read": async (context) => {
        const requests = [{ ...localGet, consistency: { type: "linearizable" } }, localGet] as const;
        await askReplicas(context, { type: "batch", requests });
        return valueIn(context);
      },
    };
    const messages = messagesTo(app);
    for (const [name, route] of Object.entries(routes)) {
      const value = await afterBarrier(app, async (context) => write(app, name).then(async () => route(context)));
      expect(value, "[R20] the value of a read with its own barrier").toBe(name);
    }
    expect(messages.filter((one) => one.includes("readIndex"))).toHaveLength(1);
  });

  it("[R16] shares no call with the reads of other requests", async () => {
    const app = await deployed();
    const messages = messagesTo(app);
    await afterBarrier(app, async (context) => {
      const { earlyBarrier: _, ...other } = context;
      const first = [valueIn(other), valueIn(context)];
      await app.driver.pause(1);
      return Promise.all([...first, valueIn(other)]);
    });
    expect(messages.filter((one) => one.includes("readIndex"))).toEqual([expect.not.stringContaining('"batch"')]);
  });

  it("runs another barrier at a replica that has restarted, even if that has the slot", async () => {
    const app = await deployed();
    const replica = app.cluster.replica(follower);
    replica.backUp();
    deafen(app);
    await app.finish(async () => write(app, "last"));
    // A slot of a lost log may have the same number as one of the new log (M17).
    const value = await afterBarrier(app, async (context) => {
      replica.restore();
      return valueIn(altered(context, { slot: Promise.resolve(slot(1)) }));
    });
    expect(value, "[R20] the value after a restart").toBe("last");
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
    const messages = messagesTo(app);

    const [before, gateway] = [rowsOf(app), app.newGatewayIn("London")];
    for (const [, call] of [...reads, ...reads])
      expect((await app.finish(async () => app.ask(call, gateway))).status).toBe(401);
    await app.world.run(60_000);
    expect(messages).toEqual([expect.stringContaining('"query":{"type":"position"}')]);
    expect(rowsOf(app) - before).toBe(rows);
    const listedAt = async ({ memory }: RequestContext) => memory.namespaces.listed.get("default");
    const heard = await app.finish(async () => app.driver.hear((tell) => gateway.serve(listedAt, tell), 5_000));
    expect(heard, "[Z18] the listing that a stranger has caused").toMatchObject({ answer: null });
  });
});

describe("[R20] an early barrier is requested", () => {
  type Prepare = (context: RequestContext) => void;

  /** Admits the request at a new gateway, whose memory `prepare` may fill. */
  async function hasBarrier(app: QuietApp, call: Call, prepare?: Prepare): Promise<unknown> {
    const { path, ...init } = call;
    const admit = async (arrived: RequestContext): Promise<boolean> => {
      const root = { ...arrived, namespace: path.startsWith("/ns/shop/") ? "shop" : "default" };
      prepare?.(root);
      const context = await admitToken(root, new Request(`http://127.0.0.1${path}`, init), app.token.secret, false);
      return context.earlyBarrier !== undefined;
    };
    const gateway = app.newGateway();
    const heard = await app.finish(async () => app.driver.hear((tell) => gateway.serve(admit, tell), 5_000));
    return heard?.type === "answer" ? heard.answer : heard;
  }

  const get = (path: string): Call => ({ method: "GET", path });
  const batchWith = (headers: Record<string, string>): Call => ({ ...libraryGet, headers });

  it("[L37] in a named namespace only if the gateway knows it, and not as deleted", async () => {
    const app = await deployed();
    const call = get("/ns/shop/kv/k");
    const listed: Prepare = (context) => context.memory.namespaces.listed.set("shop", context.now());
    const deleted: Prepare = (context) => {
      listed(context);
      context.memory.deleted.set(context, "", true);
    };
    expect(await hasBarrier(app, call)).toBe(false);
    expect(await hasBarrier(app, call, listed)).toBe(true);
    expect(await hasBarrier(app, call, deleted)).toBe(false);
  });

  it("not if the client may choose its read after the request has arrived", async () => {
    const app = await deployed();
    expect(await hasBarrier(app, libraryGet)).toBe(true);
    const streams = [
      batchWith({ "transfer-encoding": "chunked" }),
      get("/pipeline"),
      { ...libraryGet, path: "/v3/watch" },
    ];
    for (const call of streams) expect(await hasBarrier(app, call), `[R20] a barrier for ${call.path}`).toBe(false);
  });

  it("not for a request that would pay for it without using it", async () => {
    const app = await deployed();
    const paths = ["/kv/k?revision=2", "/kv?prefix=k&cursor=c", "/kv/k?consistency=local", "/v1/kv/k?stale", "/watch"];
    for (const call of [...paths.map(get), batchWith({ "idempotency-key": "a" })])
      expect.soft(await hasBarrier(app, call), call.path).toBe(false);
  });
});

it.each(["Sydney", "Johannesburg"] as const)("[L38] the check of a token from %s is not copied", async (city) => {
  const app = await QuietApp.deployed(1, "cities", 40);
  const before = app.system.gatewayCalls;
  for (let round = 0; round < 5; round += 1) await app.msOf(calls.time, app.newGatewayIn(city));
  const near = app.system.gatewayCalls;
  for (let round = 0; round < 5; round += 1) await app.msOf(calls.time, app.newGatewayIn("Virginia"));
  expect(near - before, "[L38] calls for a far check").toBe(app.system.gatewayCalls - near);
});
