/**
 * Native locks with a failure between any two steps. No client holds a lock unknowingly, and no lock is stuck for a
 * TTL.
 */
import { describe, expect, it, vi } from "vitest";
import type { ClientRequest } from "../../../../../src/replica/messages.ts";
import { leaseId, revision } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { decodeClientRequest } from "../../../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { proclaim } from "../../../../../workers/features/locks/renewals.ts";
import { acquire, withdraw, type Wanted } from "../../../../../workers/features/locks/wait-list.ts";
import { Problem } from "../../../../../workers/http/responses/problems.ts";
import { compact, enqueue, put, queue } from "../../../../support/store/driver.ts";
import { OneStore, type Handling } from "../../../../support/gateway/one-store.ts";

const anHour = 3_600_000;

const wanted = ({ waitMs = 10_000, signal = new AbortController().signal, headers = {} } = {}): Wanted => ({
  waitList: { kind: "lock", name: utf8("l"), prefix: queue("l") },
  value: { ttlMs: anHour, owner: null, value: null },
  waitMs,
  parts: { method: "POST", path: "/locks/l", condition: "always", body: new Uint8Array(0) },
  headers: new Headers(headers),
  signal,
});

async function outcomeOf(store: OneStore, parts: Wanted): Promise<string> {
  try {
    return (await acquire(store.context, parts)).type;
  } catch (error) {
    return error instanceof Problem ? error.code : String(error);
  }
}

const placesIn = ({ driver }: OneStore): number => driver.store.count(queue("l"), 100);
const isOf = (request: ClientRequest, type: string): boolean =>
  request.type === "write" && request.operation.type === type;

/** `join` both creates and confirms an entry. A confirmation has a guard. */
const confirms = (request: ClientRequest): boolean =>
  isOf(request, "join") && request.type === "write" && request.guard !== undefined;

/** A store whose lock another client holds until the first read, so that a request must confirm its entry. */
function brieflyHeld(): OneStore {
  const store = new OneStore();
  store.do(enqueue("l", "another", { ttlMs: anHour }));
  const { transport } = store.context;
  const call: typeof transport.call = async (...sent) => {
    if (store.asked.length === 1) store.do({ type: "revoke", lease: leaseId("another") });
    return transport.call(...sent);
  };
  Object.assign(store.context, { transport: { call } });
  return store;
}

const stepsOf = ({ asked }: OneStore): readonly string[] =>
  asked.map((one) => (one.type === "read" ? one.consistency.type : one.type));
const ttlsIn = ({ driver }: OneStore): readonly number[] => driver.store.leases("", 9).map(({ ttlMs }) => ttlMs);

const aMinute = 60_000;
const forAMinute: typeof wanted = (options) => ({
  ...wanted(options),
  value: { ttlMs: aMinute, owner: null, value: null },
});

describe("a free lock", () => {
  it.each([
    [10_000, ["write"]],
    [0, ["local", "write"]],
  ])("[K20] takes one write, which gives it the full ttl, with a wait of %i ms", async (waitMs, steps) => {
    const store = new OneStore();
    expect([await outcomeOf(store, forAMinute({ waitMs })), stepsOf(store), ttlsIn(store)]).toEqual([
      "first",
      steps,
      [aMinute],
    ]);
  });

  it.each([
    [10_000, ["write", "write"]],
    [0, ["linearizable", "write", "write"]],
  ])(
    "[K20] with a long ttl is confirmed straight after its first write, with a wait of %i ms",
    async (waitMs, steps) => {
      const store = new OneStore();
      expect(await outcomeOf(store, wanted({ waitMs }))).toBe("first");
      expect({ steps: stepsOf(store), ttls: ttlsIn(store) }).toEqual({ steps, ttls: [anHour] });
    },
  );

  it("[K20] [K2] with a long ttl is not granted if another client takes it between its two writes", async () => {
    const store = new OneStore();
    store.before = (request) => {
      if (!confirms(request)) return "answered";
      for (const { id } of store.driver.store.leases("", 1)) store.do({ type: "revoke", lease: id });
      store.do(enqueue("l", "another", { ttlMs: 5_000 }));
      return "answered";
    };
    expect(await outcomeOf(store, wanted())).toBe("lock-lost");
    await store.quiet();
    expect(ttlsIn(store)).toEqual([5_000]);
  });

  it("[K20] is not granted if another client takes it after the local read", async () => {
    const store = new OneStore();
    store.before = (request) => {
      if (isOf(request, "join")) store.do(enqueue("l", "another", { ttlMs: 5_000 }));
      return "answered";
    };
    expect([await outcomeOf(store, forAMinute({ waitMs: 0 })), ttlsIn(store)]).toEqual(["taken", [5_000]]);
  });

  it("[K20] is confirmed for a retry, which renews it or learns of its end", async () => {
    const [store, request] = [new OneStore(), forAMinute({ headers: { "idempotency-key": "mine" } })];
    store.endsLeases = true;
    const outcomes: string[] = [];
    for (const minutes of [0, 0.75, 0.75, 2]) {
      store.skip(minutes * aMinute);
      outcomes.push(await outcomeOf(store, request));
    }
    expect(outcomes).toEqual(["first", "first", "first", "lock-lost"]);
  });

  it("[K2] is given back if its client has disconnected", async () => {
    const store = new OneStore();
    expect(await outcomeOf(store, forAMinute({ signal: AbortSignal.abort() }))).toBe("lock-held");
    await store.quiet();
    expect(placesIn(store)).toBe(0);
  });

  it("[K20] with a long ttl is soon free again if its write is applied after the client has given up", async () => {
    const store = new OneStore();
    store.before = () => "answer lost";
    expect(await outcomeOf(store, wanted({ headers: { "idempotency-key": "mine" } }))).toBe("no-quorum");
    expect(ttlsIn(store)).toEqual([15_000]);
  });

  it("[K20] with a long ttl is not written without a majority, if the request does not wait", async () => {
    const store = new OneStore();
    store.before = (one) => (one.type === "read" && one.consistency.type === "local" ? "answered" : "answer lost");
    const request = wanted({ waitMs: 0, headers: { "idempotency-key": "mine" } });
    await expect(acquire(store.context, request)).rejects.toMatchObject({ options: { outcome: "not-applied" } });
    expect(placesIn(store)).toBe(0);
  });
});

it("refuses a held lock without a write, if the request does not wait", async () => {
  const store = new OneStore();
  store.do(enqueue("l", "another"));
  expect([await outcomeOf(store, forAMinute({ waitMs: 0 })), stepsOf(store)]).toEqual([
    "taken",
    ["local", "linearizable"],
  ]);
});

it("[K21] takes, refuses and awaits a lock without a search through its former entries", async () => {
  const store = new OneStore();
  store.do(enqueue("l", "former"));
  store.do({ type: "revoke", lease: leaseId("former") });
  const all = vi.spyOn(store.driver.sql, "all");
  store.endsLeases = true;
  const brief = { ...wanted({ waitMs: 0 }), value: { ttlMs: 2_000, owner: null, value: null } };
  const outcomes: string[] = [];
  for (const request of [brief, brief, wanted({ waitMs: 500 }), wanted()])
    outcomes.push(await outcomeOf(store, request));
  expect(outcomes).toEqual(["first", "taken", "taken", "first"]);
  const starts = all.mock.calls.flatMap(([statement, from]) => (statement.includes("RECURSIVE") ? [from] : []));
  expect(starts).not.toContainEqual(utf8(queue("l")));
});

describe("withdrawing a request", () => {
  const request = wanted({ headers: { "idempotency-key": "mine" } });

  it("[K4] removes its entry, and no other", async () => {
    const store = new OneStore();
    expect(await outcomeOf(store, request)).toBe("first");
    expect([await withdraw(store.context, request.waitList, "other"), placesIn(store)]).toEqual([false, 1]);
    expect([await withdraw(store.context, request.waitList, "mine"), placesIn(store)]).toEqual([true, 0]);
    expect([await outcomeOf(store, request), placesIn(store)]).toEqual(["lock-lost", 0]);
  });

  it("[K4] keeps it from getting an entry later", async () => {
    const store = new OneStore();
    expect(await withdraw(store.context, request.waitList, "mine")).toBe(false);
    expect([await outcomeOf(store, request), placesIn(store)]).toEqual(["idempotency-key-reused", 0]);
  });

  it.each([1, 2])("[K4] keeps a retry from getting an entry after %i waits that are over", async (waits) => {
    const store = new OneStore();
    store.before = ({ type }) => (type === "watch" ? "unreachable" : "answered");
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    for (let done = 0; done < waits; done += 1) expect(await outcomeOf(store, request)).toBe("taken");
    store.do({ type: "revoke", lease: leaseId("another") });
    expect(await withdraw(store.context, request.waitList, "mine")).toBe(false);
    expect(await withdraw(store.context, request.waitList, "mine")).toBe(false);
    expect([await outcomeOf(store, request), placesIn(store)]).toEqual(["idempotency-key-reused", 0]);
  });
});

describe("taking a lock", () => {
  it.each([
    [true, 0, "read"],
    [false, 15_000, "read"],
    // The next renewal is refused.
    [false, 15_000, "watch"],
  ])("[G4] says removed: %s if the entry ends after a pause of %i ms in a %s", async (removed, pauseMs, step) => {
    const store = new OneStore();
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    const request = wanted({ waitMs: 60_000, headers: { "idempotency-key": "mine" } });
    store.before = ({ type }) => {
      const own = store.driver.store.leases("", 2).find(({ id }) => id !== "another");
      if (own !== undefined && type === step && store.asked.some((one) => isOf(one, "renew"))) {
        store.skip(pauseMs);
        store.do({ type: "revoke", lease: own.id });
      }
      return "answered";
    };
    const problem = { code: "lock-lost", options: { extra: { removed } } };
    await expect(acquire(store.context, request)).rejects.toMatchObject(problem);
  });

  it.each(["a release", "a compaction"])("does not read again at a replica that is behind %s", async (change) => {
    const store = new OneStore();
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    let stale: { readonly reply: string | null; readonly revision: number } | null = null;
    let staleReads = 0;
    // The replica that answers reads stays at its first state, unless a read demands a later one.
    const call: RequestContext["transport"]["call"] = async (...sent) => {
      const decoded = decodeClientRequest(sent[2]);
      const how = decoded.ok && decoded.body.type === "read" ? decoded.body.consistency : null;
      if (how?.type === "session" && stale !== null && how.atLeast <= stale.revision && staleReads < 50) {
        staleReads += 1;
        return stale.reply;
      }
      const reply = await store.context.transport.call(...sent);
      if (how?.type !== "session" || stale !== null) return reply;
      stale = { reply, revision: store.driver.store.revision };
      store.do({ type: "revoke", lease: leaseId("another") });
      store.do(put("a", "1"));
      if (change === "a compaction") store.do(compact(store.driver.store.revision));
      return reply;
    };
    const { type } = await acquire({ ...store.context, transport: { call } }, wanted());
    expect([type, staleReads]).toEqual(["first", 0]);
  });

  it("[K2] takes no second place when its own is gone before it is confirmed", async () => {
    const store = brieflyHeld();
    store.before = (request) => {
      if (isOf(request, "join") && store.asked.filter((one) => isOf(one, "join")).length === 2) {
        const [first] = store.driver.store.leases("", 1);
        store.do({ type: "revoke", lease: first?.id ?? leaseId("none") });
      }
      return "answered";
    };
    expect(await outcomeOf(store, wanted())).toBe("lock-lost");
    await store.quiet();
    expect(placesIn(store)).toBe(0);
  });

  it.each([
    ["it is taken", (request: ClientRequest) => isOf(request, "join") && !confirms(request), () => new OneStore()],
    ["it is confirmed", confirms, brieflyHeld],
  ])(
    "[K2] leaves no entry behind when it is unknown whether %s, and no replica is reachable for a while",
    async (_, fails, open) => {
      const store = open();
      let lost = 0;
      store.before = (request): Handling => {
        if (lost === 0 && !fails(request)) return "answered";
        if (lost >= 9) return "answered";
        lost += 1;
        return lost <= 3 ? "answer lost" : "unreachable";
      };
      expect(await outcomeOf(store, wanted())).toBe("no-quorum");
      await store.quiet();
      expect([placesIn(store), lost]).toEqual([0, 9]);
    },
  );

  it("[X1] [K2] removes a place under an id of its own after an outage that outlasts the outcome", async () => {
    const store = new OneStore();
    let lost = 0;
    store.before = (request): Handling => {
      if (!isOf(request, "join")) return "answered";
      lost += 1;
      if (lost === 3) store.skip(60_000);
      return "answer lost";
    };
    expect(await outcomeOf(store, wanted())).toBe("no-quorum");
    await store.quiet();
    const ids = store.asked.flatMap((request) => (request.type === "write" ? [request.id] : []));
    expect([placesIn(store), ids.at(-1) === ids[0]]).toEqual([0, false]);
  });

  it("[K2] leaves no entry behind when the client disconnects, and no replica is reachable for a while", async () => {
    const store = new OneStore();
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    const client = new AbortController();
    let lost = 0;
    store.before = (request): Handling => {
      if (request.type === "watch") client.abort();
      if (!client.signal.aborted || !isOf(request, "delete") || lost >= 9) return "answered";
      lost += 1;
      return "unreachable";
    };
    expect(await outcomeOf(store, wanted({ signal: client.signal }))).toBe("lock-held");
    await store.quiet();
    expect([placesIn(store), lost]).toEqual([1, 9]);
  });

  it("[K2] keeps its place for as long as it waits", async () => {
    const store = new OneStore();
    store.endsLeases = true;
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    const waiting = outcomeOf(store, wanted({ waitMs: 120_000 }));
    // Longer than the entry's TTL and than one watch request.
    await store.pass(100_000);
    store.do({ type: "revoke", lease: leaseId("another") });
    expect(await waiting).toBe("first");
  });

  it("[K3] takes another place for a retry under the same key, once the wait was over", async () => {
    const store = new OneStore();
    const headers = { "idempotency-key": "mine" };
    // If watches fail, a waiting request polls instead.
    store.before = ({ type }) => (type === "watch" ? "unreachable" : "answered");
    store.do(enqueue("l", "another", { ttlMs: anHour }));
    expect(await outcomeOf(store, wanted({ headers, waitMs: 1_000 }))).toBe("taken");
    expect(await outcomeOf(store, wanted({ headers, waitMs: 1_000 }))).toBe("taken");
    store.do({ type: "revoke", lease: leaseId("another") });
    const first = await acquire(store.context, wanted({ headers }));
    expect(first.type).toBe("first");
    // The request now holds the lock, and a retry gets the same response.
    expect(await acquire(store.context, wanted({ headers }))).toMatchObject({
      type: "first",
      token: first.type === "first" && first.token,
    });
    store.do({ type: "revoke", lease: store.driver.store.leases("", 1)[0]?.id ?? leaseId("none") });
    expect(await outcomeOf(store, wanted({ headers }))).toBe("lock-lost");
    expect(placesIn(store)).toBe(0);
  });

  it("keeps the place for a retry under the same key", async () => {
    const store = new OneStore();
    let lost = 0;
    store.before = (request): Handling => {
      if (!isOf(request, "join") || lost >= 3) return "answered";
      lost += 1;
      return "answer lost";
    };
    const headers = { "idempotency-key": "mine" };
    expect(await outcomeOf(store, wanted({ headers }))).toBe("no-quorum");
    await store.quiet();
    expect(placesIn(store)).toBe(1);
    expect(await outcomeOf(store, wanted({ headers }))).toBe("first");
    expect(placesIn(store)).toBe(1);
  });
});

it("[U1] tells a retry that its value was published, although the entry has ended since", async () => {
  const store = new OneStore();
  const taken = await acquire(store.context, wanted());
  const token = taken.type === "first" ? taken.token : revision(0);
  const publish = async (key: string): Promise<unknown> =>
    proclaim(
      store.context,
      new Headers({ "idempotency-key": key }),
      wanted().parts,
      wanted().waitList,
      token,
      utf8("v"),
    );
  await publish("first");
  for (const { id } of store.driver.store.leases("", 1)) store.do({ type: "revoke", lease: id });
  await expect(publish("first")).rejects.toMatchObject({ code: "lock-not-found", options: { outcome: "applied" } });
  await expect(publish("other")).rejects.not.toMatchObject({ options: { outcome: "applied" } });
});
