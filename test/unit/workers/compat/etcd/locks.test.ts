/** etcd's locks and elections with a failure between any two steps. Only the real holder gets a success response. */
import { describe, expect, it } from "vitest";
import type { ClientRequest } from "../../../../../src/replica/messages.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { prefixRange } from "../../../../../src/store/shared/transaction.ts";
import type { EtcdCall } from "../../../../../workers/compat/etcd/calls.ts";
import { campaign, leader } from "../../../../../workers/compat/etcd/locks/election.ts";
import { etcdErrorOf } from "../../../../../workers/compat/etcd/errors.ts";
import { lock } from "../../../../../workers/compat/etcd/locks/lock.ts";
import { Message } from "../../../../../workers/compat/etcd/message.ts";
import { NumberText } from "../../../../../workers/compat/number-text.ts";
import { grant, key, put, remove, revoke } from "../../../../support/store/driver.ts";
import { OneStore, type Handling } from "../../../../support/gateway/one-store.ts";

const callIn = (store: OneStore, signal = new AbortController().signal): EtcdCall => ({
  context: store.context,
  headers: new Headers(),
  signal,
  path: "/v3/lock/lock",
  isRoot: () => false,
  needsOf: () => [],
  url: "http://synod.test/v3/lock/lock",
  body: new Uint8Array(0),
});

const wanting = (lease: number | null): Message =>
  new Message({
    name: utf8("l").toBase64(),
    ...(lease === null ? {} : { lease: new NumberText(String(lease)) }),
    value: utf8(`by ${lease}`).toBase64(),
  });

const kinds = { lock, campaign } as const;

/** @returns "held" or the error message. */
async function outcomeOf(kind: keyof typeof kinds, call: EtcdCall, lease: number | null): Promise<string> {
  try {
    const { answer } = await kinds[kind](call, wanting(lease));
    return JSON.stringify(answer).includes('"key"') ? "held" : "?";
  } catch (error) {
    return etcdErrorOf(error).message;
  }
}

const placesIn = ({ driver }: OneStore): readonly string[] => {
  const { key: from } = prefixRange(key("l/"));
  const page = driver.store.list({ prefix: from, limit: 100, maxBytes: 1_000_000 });
  if (page.type !== "page") throw new Error(page.type);
  return page.entries.map((entry) => entry.key.slice(1));
};

function storeWithLeases(...leases: readonly string[]): OneStore {
  const store = new OneStore();
  for (const lease of leases) store.do(grant(lease, 600_000));
  return store;
}

describe.each(["lock", "campaign"] as const)("%s", (kind) => {
  it("[K2] does not acquire the lock when its lease ends before the next read", async () => {
    const store = storeWithLeases("17");
    // The lease ends before any second request.
    store.before = (_, number) => {
      if (number === 2) store.do(revoke("17"));
      return "answered";
    };
    const told = await outcomeOf(kind, callIn(store), 17);
    // One command decides the result, so the client held the lock at that command's position.
    expect([told, store.asked.length]).toEqual(["held", 1]);
  });

  it("[K2] fails with an expired session when its lease ended while it waited", async () => {
    const store = storeWithLeases("17", "18");
    store.do(put("l/12", "", { tie: "18" }));
    store.before = (_, number) => {
      if (number === 3) {
        store.do(revoke("17"));
        store.do(remove("l/12"));
      }
      return "answered";
    };
    expect(await outcomeOf(kind, callIn(store), 17)).toBe("mutex: session is expired");
    expect(placesIn(store)).toEqual([]);
  });

  it("[K1] does not acquire the lock through an entry that was recreated behind another one", async () => {
    const store = storeWithLeases("17", "18", "19");
    store.do(put("l/12", "", { tie: "18" }));
    store.before = (request) => {
      if (request.type === "watch") {
        store.do(remove("l/11"));
        store.do(put("l/13", "", { tie: "19" }));
        store.do(put("l/11", "", { tie: "17" }));
        store.do(remove("l/12"));
      }
      return "answered";
    };
    expect(await outcomeOf(kind, callIn(store), 17)).toBe("mutex: session is expired");
    await store.quiet();
    // The new entry stays in the queue.
    expect(placesIn(store)).toEqual(["l/11", "l/13"]);
  });

  it.each([2, 3, 4])("[K2] leaves no entry behind when request %d fails", async (failing) => {
    const store = storeWithLeases("17", "18");
    store.do(put("l/12", "", { tie: "18" }));
    let lost = 0;
    store.before = (_, number): Handling => {
      if (number === 3) store.do(remove("l/12"));
      // The replicas are unreachable for a while, both for the request and for its cleanup.
      if (number < failing || lost >= 12) return "answered";
      lost += 1;
      return "unreachable";
    };
    expect(await outcomeOf(kind, callIn(store), 17)).toBe("etcdserver: request timed out");
    await store.quiet();
    expect(placesIn(store).filter((place) => place !== "l/12")).toEqual([]);
    expect(lost).toBe(12);
  });

  it.each([17, null])(
    "[K2] leaves no entry behind when its creation has an unknown outcome (lease %s)",
    async (lease) => {
      const store = storeWithLeases("17");
      let lost = 0;
      store.before = (request): Handling => {
        const takes = request.type === "write" && request.operation.type === "txn";
        if (!takes || lost >= 6) return "answered";
        lost += 1;
        return "answer lost";
      };
      expect(await outcomeOf(kind, callIn(store), lease)).toBe("etcdserver: request timed out");
      await store.quiet();
      expect(placesIn(store)).toEqual([]);
      // A lease that was granted for this request is revoked, regardless of its queue entry.
      expect(lost).toBe(lease === null ? 3 : 6);
    },
  );

  it.each([
    ["a minute", 60_000],
    ["an hour", 3_600_000],
  ])("[K2] removes an unreported place after an outage of %s", async (_, outageMs) => {
    const store = new OneStore();
    store.do(grant("17", 86_400_000));
    store.before = (_request, number): Handling => {
      if (number === 5) store.skip(outageMs);
      if (number === 1) return "answer lost";
      return number <= 6 ? "unreachable" : "answered";
    };
    expect(await outcomeOf(kind, callIn(store), 17)).toBe("etcdserver: request timed out");
    await store.quiet();
    expect(placesIn(store)).toEqual([]);
  });

  it("[K2] leaves no entry behind when the client hangs up while it waits", async () => {
    const store = storeWithLeases("17", "18");
    store.do(put("l/12", "", { tie: "18" }));
    const client = new AbortController();
    store.before = (request) => {
      if (request.type === "watch") client.abort();
      return "answered";
    };
    expect(await outcomeOf(kind, callIn(store, client.signal), 17)).toBe("context canceled");
    await store.quiet();
    expect(placesIn(store)).toEqual(["l/12"]);
  });

  it.each([
    ["after it was told", null],
    ["before it looks for the place", 3],
    ["before it says that it keeps the place", 4],
  ])("[K2] a successful retry keeps the lock if the first attempt gives up %s", async (_, step) => {
    const store = storeWithLeases("17", "18");
    store.do(put("l/12", "", { tie: "18" }));
    const client = new AbortController();
    const removals: ClientRequest[] = [];
    store.before = (request): Handling => {
      if (request.type === "watch") client.abort();
      if (!client.signal.aborted || request.type !== "write") return "answered";
      removals.push(request);
      return "unreachable";
    };
    expect(await outcomeOf(kind, callIn(store, client.signal), 17)).toBe("context canceled");
    await expect.poll(() => removals.length).toBeGreaterThan(0);
    const removal = removals[0] as ClientRequest;
    store.do(remove("l/12"));
    const start = store.asked.length;
    store.before = (_request, number) => {
      if (step !== null && number === start + step) store.deliver(removal);
      return "answered";
    };
    expect(await outcomeOf(kind, callIn(store), 17)).toBe("held");
    store.deliver(removal);
    await store.quiet();
    expect(placesIn(store)).toEqual(["l/11"]);
  });
});

it("[K1] the leader is the candidate that came first, whatever its lease", async () => {
  const store = new OneStore();
  for (const name of ["l/2", "l/1"]) store.do(put(name, "v"));
  const answer = await leader(callIn(store), wanting(null));
  expect(answer).toMatchObject({ kv: { key: utf8("l/2").toBase64() } });
});
