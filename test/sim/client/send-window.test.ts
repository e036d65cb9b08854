/** The bytes that a client has under way, against a scripted server in virtual time. */
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod, SynodError, op } from "../../../src/client/index.ts";
import { Transport } from "../../../src/client/transport/transport.ts";
import { sharingLimits } from "../../../src/support/limits/sharing.ts";
import { lower } from "../../support/lower-limits.ts";
import { forever, Queue } from "../../unit/client/scripted-queue.ts";
import { refuse, scripted, ScriptedServer, silent, slow } from "../../unit/client/scripted-server.ts";
import { useVirtualTime, within, written, type Received, type Script } from "../../unit/client/scripted-server.ts";

useVirtualTime();

const openCalls = sharingLimits.windowSize / sharingLimits.callRoom;

const KiB = 1024;
const { windowSize, requestCharacters } = sharingLimits;
const [medium, large, huge] = [4 * KiB, 60 * KiB, windowSize / 2].map((size) => "x".repeat(size)) as [
  string,
  string,
  string,
];

/**
 * Divides the client's limits of size by 32, and so the speed of a `BusyServer`. A burst then needs as many requests and
 * as much virtual time as before, but the test copies far fewer bytes.
 * @returns `value`, shortened by the same factor.
 */
function scaleDown(value: string): string {
  const factor = 32;
  const names = ["windowSize", "callRoom", "requestRoom", "callCharacters", "requestCharacters"] as const;
  onTestFinished(lower(Object.fromEntries(names.map((name) => [name, sharingLimits[name] / factor]))));
  return value.slice(0, value.length / factor);
}

const listIn = ({ body }: Received): readonly { readonly put?: { readonly key: string } }[] | undefined => {
  const { operations, jobs, proposals } = body as Readonly<Record<string, never[] | undefined>>;
  return operations ?? jobs ?? proposals;
};
const sizeOf = ({ body }: Received): number => (body instanceof Uint8Array ? body.length : JSON.stringify(body).length);
const keysAt = ({ requests }: ScriptedServer): readonly string[] =>
  requests.flatMap((request) => listIn(request)?.map(({ put }) => put?.key ?? "") ?? []);

/** A success of any call in this file. */
const success = { ...written, id: "q:1-0", value: "", yours: true, acceptors: [], succeeded: true };
const serve: Script = (request) => ({ ...success, results: listIn(request)?.map(() => success) ?? [] });

/** Handles one request after the other, at about one window a second. Records the most bytes that it had at once. */
class BusyServer extends ScriptedServer {
  mostSize = 0;
  #size = 0;
  #freeAt = 0;

  override script: Script = async (request, count) => {
    const size = sizeOf(request);
    this.#size += size;
    this.mostSize = Math.max(this.mostSize, this.#size);
    this.#freeAt = Math.max(this.#freeAt, request.at) + size / (sharingLimits.windowSize / 1024);
    await slow(this.#freeAt - request.at, () => (this.#size -= size))(request, count);
    return serve(request, count);
  };
}

const outcomeOf = async (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "done",
    (error: unknown) => (SynodError.is(error) ? `${error.code} ${error.outcome}` : String(error)),
  );

/** @returns how many of the calls have ended in each way. */
async function burst(count: number, call: (at: number) => Promise<unknown>): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const outcome of await Promise.all(Array.from({ length: count }, async (_, at) => outcomeOf(call(at)))))
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  return counts;
}

/** Starts two puts, which fill the window of `/batch` for large calls. */
const fill = (client: Synod): void => void burst(2, async (at) => client.put(`fills-${at}`, huge));

describe("[G40] a burst", () => {
  it.each<[string, boolean, number, (client: Synod, at: number) => Promise<unknown>]>([
    ["puts", true, 100, async (client, at) => client.put(`k${at}`, large)],
    ["small puts", true, 1500, async (client, at) => client.put(`k${at}`, medium)],
    ["unshared puts", false, 100, async (client, at) => client.put(`k${at}`, large)],
    ["batches", true, 100, async (client) => client.batch([op.put("a", large), op.put("b", "")])],
    // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
    ["transactions", true, 100, async (client) => client.txn({ then: [{ put: { key: "a", value: large } }] })],
    ["jobs", true, 100, async (client) => client.enqueue("q", large)],
    ["jobs for many queues", true, 100, async (client, at) => client.enqueue(`q${at}`, large)],
    ["proposals", true, 100, async (client, at) => client.decide(`d${at}`, large)],
    ["unshared proposals", false, 100, async (client, at) => client.decide(`d${at}`, large)],
  ])("of %s has one window under way, and succeeds", async (_, share, count, call) => {
    const server = new BusyServer(silent, { share });
    const calls = burst(count, async (at) => call(server.client, at));
    expect(await within(5_000, calls)).toEqual({ done: count });
    expect(server.mostSize).toBeGreaterThanOrEqual(windowSize);
    expect(server.mostSize).toBeLessThan(1.01 * (windowSize + requestCharacters));
    expect(vi.getTimerCount()).toBe(0);
  });

  it("is sent in the order of its calls, without those that were aborted meanwhile", async () => {
    const server = new BusyServer(silent);
    const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
    const controller = new AbortController();
    const earlier = burst(60, async (at) => server.client.put(`k${at}`, large, at === 50 ? controller : {}));
    await vi.advanceTimersByTimeAsync(1);
    const later = burst(40, async (at) => server.client.put(`k${60 + at}`, large));
    await vi.advanceTimersByTimeAsync(20);
    controller.abort("stopped");
    expect(await within(5_000, Promise.all([earlier, later]))).toEqual([{ done: 59, stopped: 1 }, { done: 40 }]);
    expect(keysAt(server).toSorted()).toEqual(keys.toSpliced(50, 1).toSorted());
    // The calls beside the aborted one need a new request, which goes before those of later calls.
    expect(keysAt(server).indexOf("k51")).toBeLessThan(60);
  });

  it("that keeps coming faster than Synod works fails only as not-applied, and keeps Synod busy", async () => {
    const value = scaleDown(huge.slice(0, 500 * KiB));
    const server = new BusyServer(silent, { timeout: 15 });
    const outcomes: Promise<string>[] = [];
    for (let at = 0; at < 200; at += 1) {
      outcomes.push(outcomeOf(server.client.put(`k${at}`, value)));
      await vi.advanceTimersByTimeAsync(100);
    }
    const all = (await within(15_000, Promise.all(outcomes))) as readonly string[];
    expect(new Set(all)).toEqual(new Set(["done", "deadline not-applied"]));
    // In 35 s the server can handle 140.
    expect(all.filter((one) => one === "done").length).toBeGreaterThan(130);
  });

  it.each([true, false])("with share: %s outlasts the default timeout while Synod answers", async (share) => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: undefined, share });
    const calls = burst(2_000, async (at) => server.client.put(`k${at}`, value));
    await vi.advanceTimersByTimeAsync(20_000);
    // A later call does not wait for the rest of the burst.
    expect(await within(2_000, outcomeOf(server.client.put("later", value)))).toBe("done");
    expect(await within(50_000, calls)).toEqual({ done: 2_000 });
  });

  it.each<[string, (client: Synod, value: string, at: number) => Promise<unknown>]>([
    ["decisions", async (client, value, at) => client.decide(`k${at}`, value)],
    ["jobs", async (client, value) => client.enqueue("q", value)],
  ])("of %s outlasts the default timeout too", async (_, call) => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: undefined });
    const calls = burst(1_000, async (at) => call(server.client, value, at));
    expect(await within(40_000, calls)).toEqual({ done: 1_000 });
  });

  it("ends exactly at a timeout that the program has set, even if that is the default's", async () => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: 15 });
    const calls = burst(2_000, async (at) => server.client.put(`k${at}`, value));
    expect(await within(15_001, calls)).toHaveProperty("deadline not-applied");
  });

  it("that is sent just before its first deadline still has the whole timeout", async () => {
    const server = new ScriptedServer(slow(1_000, serve), { timeout: undefined, share: false });
    const calls = burst(32, async (at) => server.client.put(`k${at}`, huge));
    await vi.advanceTimersByTimeAsync(12_500);
    server.script = slow(4_000, serve);
    expect(await within(20_000, calls)).toEqual({ done: 32 });
  });

  it("ends within the default timeout after Synod's last answer", async () => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: undefined });
    const calls = burst(2_000, async (at) => server.client.put(`k${at}`, value));
    await vi.advanceTimersByTimeAsync(20_000);
    server.script = silent;
    expect(await within(17_000, calls)).toHaveProperty("deadline not-applied");
  });

  it("that never ends is not queued for ever with the default timeout", async () => {
    const value = scaleDown(huge.slice(0, 500 * KiB));
    const server = new BusyServer(silent, { timeout: undefined });
    const outcomes = new Set<string>();
    let [open, mostOpen] = [0, 0];
    // Ten calls begin in each second, and Synod serves four.
    for (let at = 0; at < 3_000; at += 1) {
      mostOpen = Math.max(mostOpen, (open += 1));
      void outcomeOf(server.client.put(`k${at}`, value)).then((outcome) => {
        outcomes.add(outcome);
        open -= 1;
      });
      await vi.advanceTimersByTimeAsync(100);
    }
    expect(outcomes).toEqual(new Set(["done", "deadline not-applied"]));
    expect(mostOpen).toBeLessThan(700);
    server.client.close();
  });

  it("outlasts further bursts, which overtake it", async () => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: undefined });
    const bursts: Promise<object>[] = [];
    for (const count of [800, 400, 400]) {
      bursts.push(burst(count, async (at) => server.client.put(`k${at}`, value)));
      await vi.advanceTimersByTimeAsync(10_000);
    }
    expect(await within(30_000, Promise.all(bursts))).toEqual([{ done: 800 }, { done: 400 }, { done: 400 }]);
  });

  it("passes its extra time on to the calls of a refused request, which are then sent alone", async () => {
    const server = new BusyServer(silent, { timeout: undefined });
    const busy = server.script;
    let refusals = 0;
    server.script = async (request, count) => {
      const isLast = JSON.stringify(request.body).includes('"k2999"');
      return isLast && (refusals += 1) === 1 ? refuse(413, "too-large")(request, count) : busy(request, count);
    };
    // Without the JSON around it, this value belongs to another window.
    const value = scaleDown("x".repeat(sharingLimits.callCharacters));
    const calls = burst(3_000, async (at) => server.client.decide(`k${at}`, value));
    expect(await within(40_000, calls)).toEqual({ done: 3_000 });
    expect(refusals).toBeGreaterThan(0);
  });

  it("gives a request that was sent no further time, although others succeed", async () => {
    const value = scaleDown(large);
    const server = new BusyServer(silent, { timeout: undefined });
    const busy = server.script;
    server.script = async (request, count) =>
      (listIn(request)?.[0]?.put?.key === "unanswered" ? silent : busy)(request, count);
    const unanswered = outcomeOf(server.client.put("unanswered", value));
    await vi.advanceTimersByTimeAsync(200);
    const others = burst(1_000, async (at) => server.client.put(`k${at}`, value));
    expect(await within(15_000, unanswered)).toBe("deadline unknown");
    await within(30_000, others);
  });

  it("of more calls than may be open fails only as not-applied", async () => {
    const server = new BusyServer(silent, { timeout: 4 });
    const bursts: Promise<object>[] = [];
    for (let count = 0; count < 5; count += 1) {
      bursts.push(burst(openCalls / 2, async () => server.client.put("k", medium)));
      await vi.advanceTimersByTimeAsync(sharingLimits.spreadMs + 1);
    }
    const counts = (await within(4_000, Promise.all(bursts))) as readonly object[];
    expect(new Set(counts.flatMap((one) => Object.keys(one)))).toEqual(new Set(["done", "deadline not-applied"]));
  });

  it("is not copied because of a short timeout, once it has waited", async () => {
    const server = new ScriptedServer(slow(1_000, serve), { timeout: 6 });
    fill(server.client);
    await vi.advanceTimersByTimeAsync(0);
    server.script = slow(4_000, serve);
    expect(await within(5_000, outcomeOf(server.client.put("slow", huge)))).toBe("done");
    expect(keysAt(server)).toEqual(["fills-0", "fills-1", "slow"]);
  });

  it.each([true, false])("with share: %s goes on after a pause that took half of its timeout", async (share) => {
    const server = new ScriptedServer(slow(2_000, serve), { timeout: 4, share });
    const calls = burst(100, async (at) => server.client.put(`k${at}`, large));
    await vi.advanceTimersByTimeAsync(1_999);
    server.script = slow(20, serve);
    expect(await within(2_001, calls)).toEqual({ done: 100 });
  });

  it("leaves one window unknown if Synod is silent, and tells the others what to do", async () => {
    const server = scripted(silent);
    fill(server.client);
    await vi.advanceTimersByTimeAsync(1_000);
    const error = await within(15_000, server.client.put("late", large));
    expect(error).toMatchObject({ code: "deadline", outcome: "not-applied" });
    expect(String(error)).toMatch(/overload.*start fewer at once or raise `timeout`/);
    expect(keysAt(server)).not.toContain("late");
  });

  it("is not sent any further once the client is closed", async () => {
    const server = scripted(silent);
    const calls = burst(5, async (at) => server.client.put(`k${at}`, huge));
    await vi.advanceTimersByTimeAsync(0);
    server.client.close();
    expect(await within(0, calls)).toEqual({ "closed unknown": 2, "closed not-applied": 3 });
    expect(keysAt(server)).toEqual(["k0", "k1"]);
  });

  it("frees the room of a call that is aborted or refused", async () => {
    const server = scripted(silent, refuse(400, "invalid-key"), serve);
    const controller = new AbortController();
    const whole = huge + huge;
    const calls = burst(3, async (at) => server.client.put(`k${at}`, whole, at === 0 ? controller : {}));
    await vi.advanceTimersByTimeAsync(0);
    controller.abort("stopped");
    expect(await within(0, calls)).toEqual({ stopped: 1, "invalid-key not-applied": 1, done: 1 });
  });

  it("calls a program's own `fetch` in the context of each caller", async () => {
    const storage = new AsyncLocalStorage<number>();
    const callers: unknown[] = [];
    const fetch = async (): Promise<Response> => {
      callers.push(storage.getStore());
      return Response.json({ results: [written] });
    };
    const client = new Synod("http://synod.test", { fetch });
    await burst(4, async (at) => storage.run(at, async () => client.put("k", huge)));
    expect(callers).toEqual([0, 1, 2, 3]);
  });
});

describe("[G40] small calls", () => {
  const openRequests = windowSize / sharingLimits.requestRoom;
  const count = openRequests + 10;

  it.each<[string, (client: Synod) => Promise<unknown>]>([
    ["puts", async (client) => client.put("k", "")],
    ["reads", async (client) => client.get("k")],
    ["proposals", async (client) => client.decide("d", "1")],
    ["transactions", async (client) => client.transact(async (transaction) => transaction.get("k"))],
  ])("such as %s open at most 256 requests", async (_, call) => {
    const server = new ScriptedServer(silent, { share: false });
    await within(
      10,
      burst(count, async () => call(server.client)),
    );
    expect(server.requests).toHaveLength(256);
  });

  it.each<[string, (client: Synod) => Promise<unknown>, (client: Synod) => Promise<unknown>]>([
    ["renewal", async (client) => client.lease({ ttl: 5 }), async (client) => client.renewLease("7")],
    ["local read", async (client) => client.get("k"), async (client) => client.get("k", { consistency: "local" })],
    [
      "read that accepts any age",
      async (client) => client.get("k", { consistency: "local", maxAge: 1 }),
      async (client) => client.get("k", { consistency: "local" }),
    ],
  ])("that hang delay no %s", async (_, hangs, other) => {
    const server = new ScriptedServer(silent, { share: false });
    await within(
      10,
      burst(count, async () => hangs(server.client)),
    );
    await within(10, other(server.client));
    expect(server.requests).toHaveLength(openRequests + 1);
  });

  it("that register instances delay neither the renewal nor the release of another one", async () => {
    const server = scripted(() => ({ ...written, service: "web", instance: "first" }), silent);
    const register = async (instance: string) =>
      server.client.register("web", { instance, address: "127.0.0.1", port: 80, ttl: 6 });
    const first = await register("first");
    await within(
      2_100,
      burst(count, async (at) => register(`later-${at}`)),
    );
    await within(10, first.release());
    const lines = server.requests.slice(1 + openRequests).map(({ line }) => line);
    expect(lines).toEqual(["POST /services", "DELETE /services/web/first"]);
  });

  it("that are transactions fail as not-applied if their commits find no room in time", async () => {
    const server = scripted(silent);
    const calls = burst(count, async () =>
      server.client.transact(async (transaction) => {
        await new Promise((resolve) => setTimeout(resolve, 12_000));
        transaction.put("k", "");
      }),
    );
    expect(await within(15_000, calls)).toEqual({ "deadline unknown": openRequests, "deadline not-applied": 10 });
    expect(server.requests).toHaveLength(openRequests);
  });

  it("to a frozen prefix delay no write of another key", async () => {
    const isFrozen = refuse(503, "prefix-frozen");
    const script: Script = (request, at) =>
      (listIn(request)?.[0]?.put?.key === "frozen" ? isFrozen : serve)(request, at);
    const server = new ScriptedServer(slow(1, script), { share: false });
    void burst(count, async () => server.client.put("frozen", ""));
    expect(await within(5, outcomeOf(server.client.put("other", "")))).toBe("done");
  });

  it("to a full queue delay no job of another queue", async () => {
    const isFull = refuse(429, "queue-full", { retryable: true });
    const script: Script = (request, at) => (request.line.includes("/full/") ? isFull : serve)(request, at);
    const server = new ScriptedServer(slow(1, script), { share: false });
    void burst(count, async () => server.client.enqueue("full", ""));
    expect(await within(5, outcomeOf(server.client.enqueue("other", "")))).toBe("done");
  });
});

describe("[G40] a full window", () => {
  it("delays no smaller put, no read and no other route", async () => {
    const server = scripted(silent, silent, serve);
    const { client } = server;
    fill(client);
    await vi.advanceTimersByTimeAsync(0);
    const reads = Array.from({ length: 100 }, () => op.get("k".repeat(500)));
    const calls = [client.put("a", ""), client.put("b", medium), client.enqueue("q", large), client.batch(reads)];
    expect(await within(10, Promise.all(calls.map(outcomeOf)))).toEqual(["done", "done", "done", "done"]);
  });

  it("delays no request that waits on purpose, and no probe of an abandoned write", async () => {
    const paths: string[] = [];
    const fetch = async (url: string): Promise<Response> => {
      paths.push(new URL(url).search);
      // The refusal of the empty write makes the client send the probe.
      if (url.endsWith("/txn")) return refuse(422, "idempotency-key-reused")({} as Received, 0) as Response;
      return forever();
    };
    const transport = new Transport("http://synod.test", { fetch });
    const request = { method: "POST", body: huge + huge, repeatable: "once" } as const;
    void outcomeOf(transport.send({ ...request, path: "/queues?fills" }));
    void outcomeOf(transport.send({ ...request, path: "/queues?waits", waitMs: 20_000 }));
    transport.abandoned.add("key", { probe: { path: "/queues?probe", body: large } });
    void outcomeOf(transport.send({ ...request, path: "/queues?later" }));
    await vi.advanceTimersByTimeAsync(10);
    expect(paths).toEqual(["?fills", "?waits", "", "?probe"]);
    transport.lifetime.close("the test has ended");
  });

  it("of results delays no renewal, even with a checkpoint", async () => {
    const queue = new Queue(61);
    queue.ends = silent;
    queue.work(
      async (job) => {
        if (job.data !== 61) return job.withResult({ writes: [op.put("k", large)] });
        await new Promise((resolve) => setTimeout(resolve, 100));
        job.progress(0.5, large);
        return forever();
      },
      { concurrency: 61 },
    );
    await vi.advanceTimersByTimeAsync(3_000);
    expect(queue.sentEnds.length).toBe(Math.ceil(windowSize / sizeOf(queue.sentEnds[0] as Received)));
    expect(queue.sentRenewals.some((request) => sizeOf(request) > large.length)).toBe(true);
  });

  it("[G14] in a Worker delays only the calls that were started together", async () => {
    vi.stubGlobal("WebSocketPair", class {});
    onTestFinished(() => void vi.unstubAllGlobals());
    const server = scripted(silent);
    void burst(3, async (at) => server.client.put(`k${at}`, huge));
    await vi.advanceTimersByTimeAsync(0);
    await within(0, server.client.put("other", huge));
    expect(keysAt(server)).toEqual(["k0", "k1", "other"]);
  });
});

it.each([
  ["its last attempt", [refuse(503, "overloaded")]],
  ["an earlier attempt", [refuse(503, "overloaded"), silent]],
])("[G42] an error says what to do if %s has met an overload", async (_, scripts) => {
  const error = await within(15_000, scripted(...scripts).client.put("a", ""));
  expect(String(error)).toMatch(/overloaded.*Start fewer calls at once/);
});
