/** The rows of the table in `calls.test.ts`. Each is a call of the library in a route of `worker/app.ts`. */
import { op, SynodError, type Synod } from "../../../../src/client/index.ts";

export interface Route {
  /** The call sets this while the library must keep its route running, as under a lock. */
  mustOutlastVisitor: boolean;
}

export interface Row {
  /** @param key is the same for the visitors of one round. */
  readonly call: (synod: Synod, key: string, route: Route) => Promise<unknown>;
  /** What each patient visitor must get. */
  readonly expected: unknown;
  /** True if the call sets `mustOutlastVisitor`. */
  readonly outlastsVisitor?: true;
  /** True if the gateway answers without any I/O. A visitor can leave inside such a call only if the binding is slow. */
  readonly needsSlowBinding?: true;
}

const pause = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** An entry that a visitor leaves behind lasts longer than the others wait. */
const holding = { ttl: 60, wait: 20 };

/** A route that takes a lock or a seat, works, releases it, and then has something more to do. */
const holds = (take: (synod: Synod) => Promise<AsyncDisposable | null>): Row => ({
  async call(synod, _key, route) {
    {
      route.mustOutlastVisitor = true;
      await using held = await take(synod);
      if (held !== null) await pause(30);
      route.mustOutlastVisitor = false;
    }
    await pause(10);
    return "done";
  },
  expected: "done",
  outlastsVisitor: true,
});

const refreshes = new Map<string, number>();

/** A provider of OAuth tokens. It accepts each refresh token once, and then needs some time to respond. */
async function refreshToken(key: string): Promise<string> {
  refreshes.set(key, (refreshes.get(key) ?? 0) + 1);
  if (refreshes.get(key) !== 1) throw new Error("the refresh token was used before");
  await pause(100);
  return "new token";
}

/** Stores what the rows read. */
export async function prepare(synod: Synod): Promise<void> {
  await synod.put("colour", "blue");
  await synod.register("web", { instance: "web-1", address: "127.0.0.1", port: 1, ttl: 3_600 });
  await synod.workflow("order").put({ charge: { queue: "charge" } });
}

const succeeds = (call: Row["call"]): Row => ({
  call: async (...args) => call(...args).then(() => "done"),
  expected: "done",
});

/** The pause lets a visitor leave after the lookup, which no visitor can cancel. */
async function respondWithPort(url: string): Promise<Response> {
  await new Promise((resolve) => setTimeout(resolve, 20));
  return new Response(new URL(url).port);
}

/** The slowest rows come first, because only five run at a time. */
export const rows: Readonly<Record<string, Row>> = {
  lock: holds(async (synod) => synod.lock("a", holding)),
  "lock without a wait": holds(async (synod) =>
    synod.lock("b", { ttl: holding.ttl }).catch((error: unknown) => {
      if (!SynodError.is(error, "lock-held")) throw error;
      return null;
    }),
  ),
  stand: holds(async (synod) => synod.stand("c", { ...holding, value: "" })),
  once: {
    call: async (synod, key, route) =>
      synod.once(key, { ttl: 600 }, async () => {
        route.mustOutlastVisitor = true;
        return refreshToken(key).finally(() => (route.mustOutlastVisitor = false));
      }),
    expected: "new token",
    outlastsVisitor: true,
  },

  decide: { call: async (synod, key) => (await synod.decide(key, "shipped")).text(), expected: "shipped" },
  decision: { call: async (synod, key) => synod.decision(key), expected: null },
  "service.instance": { call: async (synod) => (await synod.service("web").instance("web-1"))?.port, expected: 1 },
  // No visitor can cancel this lookup, because other requests may wait for it (S16).
  "service.pick": {
    async call(synod, _key, route) {
      route.mustOutlastVisitor = true;
      return (await synod.service("web").pick()).port;
    },
    expected: 1,
    outlastsVisitor: true,
  },
  "service.fetch": {
    call: async (synod) => (await synod.service("web", { maxAge: 0, fetch: respondWithPort }).fetch("/")).text(),
    expected: "1",
  },
  register: succeeds(async (synod) => {
    const registration = await synod.register("api", { instance: crypto.randomUUID(), address: "127.0.0.1", port: 1 });
    return registration.release();
  }),
  now: { ...succeeds(async (synod) => synod.now()), needsSlowBinding: true },
  clock: succeeds(async (synod) => (await synod.clock()).close()),

  get: { call: async (synod) => (await synod.get("colour"))?.text(), expected: "blue" },
  list: { call: async (synod) => (await synod.list("colour")).entries.length, expected: 1 },
  put: succeeds(async (synod, key) => synod.put(key, "")),
  add: succeeds(async (synod) => synod.add("visits", 1)),
  batch: succeeds(async (synod, key) => synod.batch([op.put(key, ""), op.get("colour")])),
  transact: succeeds(async (synod, key) =>
    synod.transact(async (transaction) => transaction.put(key, (await transaction.get(key))?.text() ?? "")),
  ),
  watch: succeeds(async (synod) => {
    await using watch = synod.watch({ key: "colour" }, { initial: true });
    return await watch.next();
  }),
  limit: { call: async (synod, key) => (await synod.limit(key, { limit: 5, per: 60 })).allowed, expected: true },
  enqueue: succeeds(async (synod, key) => synod.enqueue("mail", null, { key })),
  "workflow.start": succeeds(async (synod) => synod.workflow("order").start()),
  lease: succeeds(async (synod) => (await synod.lease()).release()),
};
