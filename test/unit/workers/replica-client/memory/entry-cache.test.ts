/** The gateway's cache of single keys, and which reads it may answer. */
import { beforeEach, describe, expect, it } from "vitest";
import type { ClientReply, ClientRequest, Consistency } from "../../../../../src/replica/messages.ts";
import type { Entry } from "../../../../../src/store/shared/entry.ts";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { MemoryBudget } from "../../../../../src/support/memory/memory-budget.ts";
import { EntryCache } from "../../../../../workers/replica-client/memory/entry-cache.ts";

const replica = "n/wnam";
const local: Consistency = { type: "local", maxAgeMs: null };
const linearizable: Consistency = { type: "linearizable" };

const get = (key: string, consistency: Consistency = local): ClientRequest => ({
  type: "read",
  consistency,
  query: { type: "get", key: userKey(utf8(key)) },
});

function entryOf(key: string, at: number): Entry {
  const written = revision(at);
  return {
    key: userKey(utf8(key)),
    value: utf8(`${key}${at}`),
    modRevision: written,
    createRevision: written,
    version: 1,
    lease: null,
  };
}

const answer = (at: number, entry: Entry | null, ageMs: number | null = 5) =>
  ({ type: "result", result: { type: "entry", entry }, revision: revision(at), ageMs }) as const;

const written = (at: number): ClientReply => ({
  type: "outcome",
  outcome: { type: "put", revision: revision(at), version: 1, createRevision: revision(at), renewedOnly: false },
  revision: revision(at),
});

describe("a key in the gateway's cache", () => {
  let cache = new EntryCache(new MemoryBudget(Infinity));
  let clock = 1_000;

  /** Records a request and its reply after 10 ms. */
  function hear(request: ClientRequest, reply: ClientReply): void {
    const requestedAt = cache.now(clock);
    clock += 10;
    cache.record(replica, request, reply, requestedAt, cache.now(clock));
  }
  const readStale = (request: ClientRequest): ClientReply | null => cache.readStale(replica, request, cache.now(clock));

  beforeEach(() => {
    cache = new EntryCache(new MemoryBudget(Infinity));
    clock = 1_000;
  });

  it("answers weak reads for a moment, and says how old it is", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    clock += 10;
    expect(readStale(get("a"))).toEqual(answer(3, entryOf("a", 3), 5 + 20));
    expect(readStale(get("b"))).toBeNull();
    expect(readStale(get("a", linearizable))).toBeNull();
    expect(cache.readStale("n/enam", get("a"), cache.now(clock))).toBeNull();
    clock += limits.gateway.cachedEntryMs;
    expect(readStale(get("a"))).toBeNull();
  });

  it("is valid only while the replica stays at its revision", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    clock += limits.gateway.cachedEntryMs;
    hear(get("b"), answer(3, null));
    expect(readStale(get("a"))).toMatchObject({ revision: 3 });
    expect(readStale(get("b"))).toMatchObject({ result: { entry: null } });
    hear(get("b"), answer(4, null));
    expect(readStale(get("a"))).toBeNull();
  });

  it("is eventually read again, even without writes", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    clock += limits.gateway.cachedEntryLifeMs;
    hear(get("b"), answer(3, null));
    expect(readStale(get("a"))).toBeNull();
  });

  it("[R3] is not served to a session that has seen a later revision", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    expect(readStale(get("a", { type: "session", atLeast: revision(3) }))).not.toBeNull();
    expect(readStale(get("a", { type: "session", atLeast: revision(4) }))).toBeNull();
  });

  it("[R4] is served under an age limit only if its age is known and within it", () => {
    hear(get("a"), answer(3, entryOf("a", 3), 5));
    expect(readStale(get("a", { type: "local", maxAgeMs: 15 }))).not.toBeNull();
    expect(readStale(get("a", { type: "local", maxAgeMs: 14 }))).toBeNull();
    hear(get("a"), answer(3, entryOf("a", 3), null));
    expect(readStale(get("a", { type: "local", maxAgeMs: 1_000_000 }))).toBeNull();
    expect(readStale(get("a"))).toMatchObject({ ageMs: null });
  });

  it("[R4] is not used after the clock was set back, because its age is unknown", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    clock -= limits.gateway.cachedEntryMs + 1;
    expect(readStale(get("a"))).toBeNull();
    clock += limits.gateway.cachedEntryMs + 2;
    expect(readStale(get("a"))).toBeNull();
    hear(get("b"), answer(3, null));
    expect(readStale(get("a"))).not.toBeNull();
  });

  it("answers also requests whose clock stands still a little behind the others'", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    clock -= 5;
    expect(readStale(get("a"))).toMatchObject({ ageMs: 15 });
  });

  it("is forgotten once something was written, also when an answer from before comes late", () => {
    hear(get("a"), answer(3, entryOf("a", 3)));
    const requestedAt = cache.now(clock);
    clock += 1;
    cache.record(replica, get("x"), written(4), requestedAt, cache.now(clock));
    expect(readStale(get("a"))).toBeNull();
    cache.record(replica, get("a"), answer(3, entryOf("a", 3)), requestedAt, cache.now(clock));
    expect(readStale(get("a"))).toBeNull();
  });

  it("is what a replica says that lies behind the one that wrote", () => {
    cache.record(replica, get("x"), written(9), cache.now(clock), cache.now(clock));
    clock += 1;
    hear(get("a"), answer(8, entryOf("a", 3)));
    expect(readStale(get("a"))).toMatchObject({ revision: 8 });
  });
});
