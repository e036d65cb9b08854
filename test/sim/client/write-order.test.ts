/** Waves of writes that are faster than a scripted server, in virtual time and with the default timeout. */
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { op, SynodError, type Synod } from "../../../src/client/index.ts";
import { sharingLimits } from "../../../src/support/limits/sharing.ts";
import { lower } from "../../support/lower-limits.ts";
import { refuse, ScriptedServer, silent, slow, useVirtualTime } from "../../unit/client/scripted-server.ts";
import { within, written, type Script } from "../../unit/client/scripted-server.ts";

useVirtualTime();
// A window then has 8 calls, and a request up to 4.
beforeEach(() => lower({ windowSize: 8 * sharingLimits.callRoom, requestRoom: 1, requestCalls: 4 }));

type Sent = { readonly put?: { readonly key: string; readonly value: string } };

/** Applies four operations a second, in the order of their arrival. */
class SlowStore extends ScriptedServer {
  readonly values = new Map<string, string>();
  #freeAt = 0;

  constructor(share = true) {
    super(silent, { timeout: undefined, share });
    onTestFinished(() => this.client.close());
  }

  override script: Script = async (request, count) => {
    const { operations = [{}] } = request.body as { readonly operations?: readonly Sent[] };
    this.#freeAt = Math.max(this.#freeAt, request.at) + 250 * operations.length;
    await slow(this.#freeAt - request.at, () => null)(request, count);
    for (const { put } of operations) if (put !== undefined) this.values.set(put.key, put.value);
    return { ...written, succeeded: true, results: operations.map(() => ({ ...written, value: 1, deleted: true })) };
  };
}

const outcomeOf = async (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "done",
    (error: unknown) => (SynodError.is(error) ? `${error.code} ${error.outcome}` : String(error)),
  );

/** 180 calls, which take 45 s. @returns the different outcomes. */
const wave = async (call: (at: number) => Promise<unknown>): Promise<ReadonlySet<string>> =>
  new Set(await Promise.all(Array.from({ length: 180 }, async (_, at) => outcomeOf(call(at)))));

const done = new Set(["done"]);
const refused = "overloaded not-applied";

function enterWorker(): void {
  vi.stubGlobal("WebSocketPair", class {});
  onTestFinished(() => void vi.unstubAllGlobals());
}

it.each([
  { everyMs: 30_000, share: true, isWorker: false },
  { everyMs: 15_000, share: false, isWorker: false },
  { everyMs: 30_000, share: true, isWorker: true },
])("[G67] each key ends with its last successful write, after waves with %o", async ({ everyMs, share, isWorker }) => {
  if (isWorker) enterWorker();
  const server = new SlowStore(share);
  const newest = new Map<string, number>();
  const waves: Promise<ReadonlySet<string>>[] = [];
  for (let number = 0; number < 4; number += 1) {
    const put = async (at: number): Promise<void> => {
      const key = `k${number % 2 === 0 ? at : 179 - at}`;
      await server.client.put(key, String(number));
      newest.set(key, Math.max(number, newest.get(key) ?? 0));
    };
    waves.push(wave(put));
    await vi.advanceTimersByTimeAsync(everyMs);
  }
  await within(120_000, Promise.all(waves));
  const stale = [...newest].filter(([key, number]) => server.values.get(key) !== String(number));
  expect(stale, "G67 no key has an old value").toEqual([]);
  expect(await waves[0]).toEqual(done);
  expect(await waves[1]).toEqual(new Set(["done", refused]));
});

type Write = (client: Synod) => Promise<unknown>;
const writes: Readonly<Record<string, Write>> = {
  put: async (client) => client.put("é/k", "1"),
  "put of bytes": async (client) => client.put(new TextEncoder().encode("é/k"), "2"),
  "large put": async (client) => client.put("é/k", "x".repeat(2_000)),
  add: async (client) => client.add("é/k", 1),
  batch: async (client) => client.batch([op.get("other"), op.put("é/k", "3")]),
  deletePrefix: async (client) => client.deletePrefix("é/"),
  txn: async (client) => client.txn({ else: [{ txn: { else: [{ delete: { from: "é", to: "ê" } }] } }] }),
  transact: async (client) => client.transact((transaction) => transaction.put("é/k", "4")),
  delete: async (client) => client.delete("é/k"),
};

it("[G67] a waiting put refuses each kind of write of its key, and no other, until it has ended", async () => {
  const { client } = new SlowStore();
  const first = wave(async (at) => client.put(at === 179 ? "é/k" : `k${at}`, "old"));
  await vi.advanceTimersByTimeAsync(15_000);
  const others = [client.put("é/l", ""), client.get("é/k"), client.deletePrefix("é/l"), client.put("é/k", "old")];
  const later = Object.values(writes).map(async (write) => outcomeOf(write(client)));
  expect(await within(0, Promise.all(later)), "G67 each write is refused").toEqual(later.map(() => refused));
  expect(await within(5_000, Promise.all(others.map(outcomeOf)))).toEqual(others.map(() => "done"));

  expect(await within(40_000, first)).toEqual(done);
  expect(await within(1_000, outcomeOf(client.put("é/k", "new")))).toBe("done");
});

it.each(["add", "batch", "deletePrefix", "txn", "delete"])("[G67] a waiting %s refuses a put", async (name) => {
  const { client } = new SlowStore();
  void wave(async () => writes[name]?.(client));
  await vi.advanceTimersByTimeAsync(20_000);
  expect(await within(0, outcomeOf(client.put("é/k", "new"))), "G67 the put is refused").toBe(refused);
});

it("[G67] a call that moves to a request of its own keeps its age", async () => {
  const server = new SlowStore();
  const { client, script } = server;
  server.script = async (request, count) => {
    const { operations } = request.body as { readonly operations: readonly Sent[] };
    if (!operations.some(({ put }) => put?.key === "k179")) return script(request, count);
    return (operations.length > 1 ? refuse(413, "too-large") : silent)(request, count);
  };
  void wave(async (at) => client.put(`k${at}`, "old"));
  await vi.advanceTimersByTimeAsync(47_000);
  expect(await within(0, outcomeOf(client.put("k179", "new"))), "G67 the put is refused").toBe(refused);
});

it("[G67] a write that begins just as an earlier one times out first uses up that one's key", async () => {
  const server = new ScriptedServer(silent, { timeout: undefined });
  setTimeout(() => void outcomeOf(server.client.batch([op.put("k", "new")])), 15_000);
  void outcomeOf(server.client.put("k", "old"));
  await vi.advanceTimersByTimeAsync(15_000);
  const sent = JSON.stringify(server.requests.map(({ body }) => body));
  expect([sent.includes('"delete"'), sent.includes('"new"')], "G67 the empty write goes first").toEqual([true, false]);
  server.client.close();
});

it.each<[string, (client: Synod, number: number, at: number) => Promise<unknown>]>([
  ["other keys", async (client, number, at) => client.put(`k${number}-${at}`, "")],
  ["the same values", async (client, _, at) => client.put(`k${at}`, "")],
  ["additions to one counter", async (client) => client.add("k", 1)],
])("[G40] a second burst of %s loses no call, and a visitor's put waits for neither", async (_, call) => {
  const { client } = new SlowStore();
  const first = wave(async (at) => call(client, 0, at));
  await vi.advanceTimersByTimeAsync(20_000);
  const second = wave(async (at) => call(client, 1, at));
  await vi.advanceTimersByTimeAsync(20_000);
  expect(await within(4_000, outcomeOf(client.put("visitor", "")))).toBe("done");
  expect(await within(60_000, Promise.all([first, second]))).toEqual([done, done]);
});

it("[G40] waves that never end leave a bounded number of calls waiting", async () => {
  const { client } = new SlowStore();
  const outcomes = new Set<string>();
  let open = 0;
  for (let number = 0; number < 24; number += 1) {
    void wave(async (at) => {
      open += 1;
      outcomes.add(await outcomeOf(client.put(`k${number}-${at}`, "")));
      open -= 1;
    });
    expect(open, "G40 the waiting calls are bounded").toBeLessThanOrEqual(180 * (sharingLimits.overdueBursts + 1));
    await vi.advanceTimersByTimeAsync(30_000);
  }
  expect(outcomes).toEqual(new Set(["done", "deadline not-applied"]));
});

it("[G6] after many timeouts, the visitors of a Worker share the empty writes, and each sends few at a time", async () => {
  enterWorker();
  const server = new ScriptedServer(silent, { timeout: undefined, share: false });
  const visit = async (count: number): Promise<readonly Promise<string>[]> => {
    const calls: Promise<string>[] = [];
    for (let at = 0; at < count; at += 1) {
      calls.push(outcomeOf(server.client.put(`k${at}`, "")));
      await vi.advanceTimersByTimeAsync(1);
    }
    return calls;
  };
  await within(15_000, Promise.all(await visit(100)));

  server.script = slow(100, () => ({ results: [written] }));
  const before = server.requests.length;
  expect(new Set((await within(1_000, Promise.all(await visit(20)))) as readonly string[])).toEqual(done);
  expect(server.requests.length - before, "G6 the requests grow linearly").toBeLessThanOrEqual(100 + 20 * 9);
});

it("[G67] the key of a write that a Worker has cancelled is used up only once", async () => {
  enterWorker();
  const server = new ScriptedServer(silent, { timeout: undefined });
  for (let visitor = 0; visitor < 20; visitor += 1) {
    void outcomeOf(server.client.put("k", "old"));
    await vi.advanceTimersByTimeAsync(1);
  }
  // The platform cancels these requests with their timers.
  const cancelledAt = performance.now();
  vi.clearAllTimers();
  await vi.advanceTimersByTimeAsync(cancelledAt + 15_000 - performance.now());

  server.script = slow(100, () => ({ results: [written] }));
  const before = server.requests.length;
  const puts: Promise<string>[] = [];
  for (let visitor = 0; visitor < 20; visitor += 1) {
    puts.push(outcomeOf(server.client.put("k", "new")));
    await vi.advanceTimersByTimeAsync(visitor === 0 ? 500 : 50);
  }
  expect(await within(100, Promise.all(puts))).toEqual(puts.map(() => "done"));
  expect(server.requests.length - before).toBe(20 + 20);
});
