/** The replica's whole core on a real store, one event at a time: the messages that it must and must not send. */
import { describe, expect, it } from "vitest";
import { logTime, requestId, revision, slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom, type Random } from "../../../src/support/random.ts";
import type { Ballot } from "../../../src/paxos/ballot.ts";
import { firstSet } from "../../../src/paxos/membership.ts";
import { storedFloor } from "../../../src/replica/consensus/stored-floor.ts";
import type { ClientRequest, PeerReply } from "../../../src/replica/messages.ts";
import { Store } from "../../../src/store/store.ts";
import { Driver, key, put } from "../../support/store/driver.ts";
import { batchText } from "../../support/batch-text.ts";
import { ReplicaHarness, members, read, regions, write } from "./harness.ts";

describe("a replica of an unfounded namespace", () => {
  it("[F6] answers a read as empty once all have replied and a majority knows of no set, and writes nothing", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, read);
    harness.identify("wnam", { type: "empty" });
    harness.identify("enam", { type: "empty" });
    expect(harness.answered).toEqual([]);
    harness.identify("weur", null);
    expect(harness.replies).toMatchObject([
      { handle: 1, body: { type: "result", result: { type: "entry", entry: null } } },
    ]);
    expect(harness.sql.tables).toEqual([]);
  });

  it("[R2] [F6] a read that arrives after the lookup was sent does not use its answer", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, read);
    harness.identify("wnam", { type: "empty" });
    harness.identify("enam", { type: "empty" });
    harness.ask(2, read);
    harness.identify("weur", { type: "empty" });
    expect(harness.answered).toEqual([1]);
    expect(harness.sent.filter((s) => s.to.region === "weur")).toHaveLength(2);
  });

  it("[F6] fails a read if no acceptor is reachable, instead of returning an empty result", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, read);
    for (const region of regions) harness.identify(region, null);
    expect(harness.replies).toMatchObject([{ handle: 1, body: { type: "failed", failure: "no-quorum" } }]);
  });

  it("[U1] a write without all acceptors initializes nothing and returns not-applied", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, write);
    for (const region of regions) harness.identify(region, region === "weur" ? null : { type: "empty" });
    expect(harness.replies).toMatchObject([
      { handle: 1, body: { type: "failed", failure: "founding-incomplete", outcome: "not-applied" } },
    ]);
    expect(harness.sent.filter((s) => s.message.type === "protocol")).toEqual([]);
  });
});

describe("a replica that starts again", () => {
  /** The replica's first ballot, after a majority has reported no promise. */
  function firstBallot(random: Random): Ballot {
    const harness = new ReplicaHarness(random, members);
    harness.ask(1, write);
    harness.acceptorsHaveNothing();
    for (const { message } of harness.sent)
      if (message.type === "protocol" && message.body.type === "prepare") return message.body.ballot;
    throw new Error("it does not take over");
  }

  it("[B2] takes a new incarnation, so that it shares no ballot with its old instance", () => {
    const random = seededRandom(1);
    const [first, second] = [firstBallot(random), firstBallot(random)];
    expect([second.round, second.proposer]).toEqual([first.round, first.proposer]);
    expect(second.incarnation).not.toBe(first.incarnation);
  });
});

describe("an idle replica", () => {
  it("asks for no wake-up and no alarm", () => {
    const harness = new ReplicaHarness();
    expect(harness.step({ type: "wake" })).toMatchObject({ send: [], wakeAt: null, alarmAt: null });
  });

  it("times out an unanswered request", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, read);
    for (let i = 0; i < 100 && harness.answered.length === 0; i += 1) {
      harness.now += 100;
      const open = harness.sent.splice(0);
      for (const { call } of open) harness.step({ type: "acceptor-answer", call, reply: null });
      harness.step({ type: "wake" });
    }
    expect(harness.answered).toEqual([1]);
  });
});

describe("a replica that loads a snapshot", () => {
  /** A replica that is behind a peer, cannot get the missing batches, and has received the first snapshot page. */
  function loading(): ReplicaHarness {
    const harness = new ReplicaHarness();
    harness.step({ type: "peer", handle: 1, from: "enam", request: { type: "digest", applied: slot(9), knows: 1 } });
    harness.peerAnswers({ type: "gone", applied: slot(9) });
    harness.peerAnswers({ type: "snapshot-page", id: "s", slot: slot(9), rows: '[["b",9,1,0,1,null]]', next: "more" });
    return harness;
  }

  it("[L7] sends readers elsewhere meanwhile", () => {
    const harness = loading();
    expect(harness.sent.map((s) => s.message.type)).toEqual(["catch-up", "snapshot", "snapshot"]);
    harness.ask(2, read);
    expect(harness.replies.at(-1)).toMatchObject({ handle: 2, body: { type: "failed", failure: "catching-up" } });
  });

  it("[L5] [L7] returns to its previous state if the peer stops sending pages", () => {
    const harness = loading();
    expect(harness.store.loading).toBe(true);
    harness.peerAnswers(null);
    harness.now += limits.log.gossipMs;
    harness.step({ type: "wake" });
    harness.peerAnswers(null);
    expect([harness.store.loading, harness.store.exists]).toEqual([false, false]);
    expect(harness.sql.tables).toEqual(["formats", "load_attempts"]);
  });

  const full = 2 * limits.store.reloadableBytes;
  /** A replica at slot 1, whose snapshot fails after two pages. */
  function failing(usedBytes: number, third: number): ReplicaHarness {
    const harness = new ReplicaHarness();
    harness.learn(batchText({ stamp: logTime(harness.now), commands: [] }));
    harness.usedBytes = usedBytes;
    const answer = (type: string, region: string, reply: PeerReply | null): void => {
      const sent = harness.sent.findLast(({ to, message }) => message.type === type && to.region === region);
      if (sent !== undefined) harness.step({ type: "replica-answer", call: sent.call, reply });
    };
    const page = { type: "snapshot-page", id: "s", slot: slot(9), rows: "[]", next: "more" } as const;
    harness.step({ type: "peer", handle: 1, from: "enam", request: { type: "digest", applied: slot(9), knows: 1 } });
    answer("catch-up", "enam", { type: "gone", applied: slot(9) });
    answer("snapshot", "enam", page);
    answer("digest", "weur", { type: "progress", applied: slot(third), knows: 1 });
    answer("snapshot", "enam", page);
    answer("snapshot", "enam", { type: "no-snapshot" });
    return harness;
  }

  it.each([
    [full, 2, 0],
    [full, 1, 1],
    [full - 1, 2, 1],
  ])("[L27] with %i bytes and the third replica at slot %i, returns to slot %i", (usedBytes, third, kept) => {
    const { store } = failing(usedBytes, third);
    expect([store.loading, store.appliedSlot]).toEqual([false, kept]);
  });

  it("[L27] after it gave up its rows, a peer's digest makes it load another snapshot, and it applies the log", () => {
    const source = new Driver();
    for (let at = 1; at <= 9; at += 1) source.one(put("a", String(at)));
    const harness = failing(full, 9);
    harness.usedBytes = 0;
    const page = source.store.openSnapshot().page(null);
    const rows = page.type === "page" ? page.rows : "";
    harness.step({ type: "peer", handle: 2, from: "enam", request: { type: "digest", applied: slot(9), knows: 1 } });
    expect(harness.sent.at(-1)).toMatchObject({ to: { region: "weur" }, message: { type: "catch-up", from: 1 } });
    harness.peerAnswers({ type: "gone", applied: slot(9) });
    harness.peerAnswers({ type: "snapshot-page", id: "t", slot: slot(9), rows, next: null });
    const next = source.batch([source.command(put("a", "10"))]);
    source.applyText(next);
    harness.learn(next);
    expect(new Store(harness.sql).digest()).toBe(source.store.digest());
  });

  it("[L14] [L27] never gives up wrong rows for room", () => {
    const driver = new Driver({ usedBytes: () => full });
    driver.one(put("a", ""));
    driver.store.beginReload("differs");
    expect(driver.store.needsRoom).toBe(false);
  });
});

describe("a replica that was away", () => {
  /** Sends a read. The acceptors report votes for `slots` slots. */
  function asked(harness: ReplicaHarness, handle: number, slots: number): void {
    harness.ask(handle, read);
    for (const { call, message } of harness.sent.splice(0)) {
      if (message.type !== "protocol" || message.body.type !== "inquire") continue;
      const extent = { floor: slot(0), highest: slot(slots), next: null };
      const body = { type: "standing", promised: null, votes: [], ...extent } as const;
      harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
    }
  }
  function lacking(slots: number): ReplicaHarness {
    const harness = new ReplicaHarness(undefined, members);
    asked(harness, 1, slots);
    return harness;
  }

  it("sends readers elsewhere while it lacks much, and goes on fetching that", () => {
    const harness = lacking(limits.log.readBehindSlots + 1);
    expect(harness.answer(1)).toMatchObject({ type: "failed", failure: "catching-up", outcome: "not-applied" });
    expect(harness.sent.map(({ message }) => message.type)).toContain("catch-up");
  });

  it("fetches it from the acceptors for the next reader, if no other replica has it", () => {
    const harness = lacking(limits.log.readBehindSlots + 1);
    const isCatchUp = ({ message }: (typeof harness.sent)[number]): boolean => message.type === "catch-up";
    for (let asking = harness.sent.find(isCatchUp); asking !== undefined; asking = harness.sent.find(isCatchUp)) {
      harness.sent.length = 0;
      const reply = { type: "entries", entries: [], applied: slot(0) } as const;
      harness.step({ type: "replica-answer", call: asking.call, reply });
    }
    asked(harness, 2, limits.log.readBehindSlots + 1);
    expect(harness.answer(2)).toBeNull();
    for (const end = harness.now + limits.log.readMs; harness.now < end; harness.now += 100)
      harness.step({ type: "wake", lateMs: 0 });
    expect(harness.sent.map(({ message }) => message.type === "protocol" && message.body.type)).toContain("prepare");
  });

  it("lets readers wait if it is only slightly behind", () => {
    expect(lacking(limits.log.readBehindSlots).answer(1)).toBeNull();
  });
});

describe("a replica whose clock is set back by an hour", () => {
  it("times out a write after the usual time", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, write);
    harness.now -= 3_600_000;
    let wakes = 0;
    for (; harness.answered.length === 0 && wakes < 100; wakes += 1) {
      harness.now += 100;
      const { wakeAt } = harness.step({ type: "wake" });
      expect(wakeAt ?? harness.now).toBeLessThan(harness.now + 10_000);
    }
    expect(wakes).toBeLessThan(50);
  });

  it("[R4] no longer says how old its state is (seed 100590)", () => {
    const harness = new ReplicaHarness(seededRandom(1), members);
    const local: ClientRequest = { ...read, consistency: { type: "local", maxAgeMs: null } };
    harness.ask(1, read);
    harness.acceptorsHaveNothing();
    harness.ask(2, local);
    harness.now -= 3_600_000;
    harness.ask(3, local);
    expect(harness.replies.map(({ body }) => body)).toMatchObject([{ ageMs: 0 }, { ageMs: 0 }, { ageMs: null }]);
  });
});

describe("the age of a local read", () => {
  const local: ClientRequest = { ...read, consistency: { type: "local", maxAgeMs: null } };

  it("[R4] counts from the start of the last barrier", () => {
    const harness = new ReplicaHarness(seededRandom(1), members);
    harness.ask(1, read);
    harness.now += 300;
    harness.acceptorsHaveNothing();
    harness.ask(2, local);
    expect(harness.answer(2)).toMatchObject({ ageMs: 300 });
  });

  it("[R4] does not count from a batch that a peer has sent", () => {
    const harness = new ReplicaHarness(seededRandom(1), members);
    harness.learn(batchText({ stamp: logTime(harness.now), commands: [] }));
    harness.ask(1, local);
    expect(harness.answer(1)).toMatchObject({ type: "result", ageMs: null });
  });

  it("[R4] counts from the start of the lookup that found no namespace", () => {
    const harness = new ReplicaHarness();
    harness.ask(1, read);
    harness.now += 300;
    for (const region of regions) harness.identify(region, { type: "empty" });
    harness.ask(2, local);
    expect(harness.answer(2)).toMatchObject({ ageMs: 300 });
  });
});

describe("a leader that has applied a batch", () => {
  const start = (): ReplicaHarness => {
    const harness = new ReplicaHarness(seededRandom(1), members, undefined, { keptSlots: 0, step: 1 });
    harness.ask(1, write);
    harness.acceptorsHaveNothing();
    harness.acceptorsPromise();
    return harness;
  };

  it("[D1] reports the outcomes of writes before its own rows are written", () => {
    const harness = start();
    expect(harness.acceptorsVote()).toMatchObject({ reply: [{ handle: 1 }], restsOnRows: false });
  });

  it("[D1] says nothing else before that", () => {
    const harness = start();
    harness.acceptorsVote();
    const local = { ...read, consistency: { type: "local", maxAgeMs: null } } as const;
    expect(harness.ask(2, local)).toMatchObject({ reply: [{ handle: 2 }], restsOnRows: true });
    const digest = { type: "digest", applied: slot(1), knows: 1 } as const;
    expect(harness.step({ type: "peer", handle: 3, from: "enam", request: digest })).toMatchObject({
      reply: [{ body: { type: "progress" } }],
      restsOnRows: true,
    });
  });

  it("[R1] [T3] still asks the acceptors before a linearizable read", () => {
    const harness = start();
    harness.acceptorsVote();
    expect(harness.ask(2, read).reply).toEqual([]);
  });

  it("[K1] refuses a write whose token does not hold the lock", () => {
    const harness = start();
    harness.acceptorsVote();
    harness.ask(2, { ...write, id: requestId("guarded"), guard: { key: key("lock"), token: revision(2) } });
    harness.acceptorsVote();
    expect(harness.answer(2)).toMatchObject({ outcome: { type: "refused", why: "lock-lost" } });
  });

  it("[L5] stores the slot that a majority has applied as its floor", () => {
    const harness = start();
    harness.acceptorsVote();
    harness.step({ type: "peer", handle: 2, from: "enam", request: { type: "digest", applied: slot(1), knows: 1 } });
    harness.ask(3, { ...write, id: requestId("again") });
    harness.acceptorsVote();
    expect([harness.store.appliedSlot, storedFloor(harness.store.notes, firstSet(members))]).toEqual([2, 1]);
  });

  it("[L5] writes its rows before it lets votes go", () => {
    const harness = start();
    harness.acceptorsVote();
    harness.step({
      type: "peer",
      handle: 2,
      from: "enam",
      request: { type: "digest", applied: slot(1), knows: 1 },
    });
    harness.ask(3, { ...write, id: requestId("again") });
    expect(harness.acceptorsVote()).toMatchObject({ reply: [{ handle: 3 }], restsOnRows: true });
  });
});

it("[F5] a replica tells each acceptor the counter of its last reply", () => {
  const harness = new ReplicaHarness(seededRandom(1), members);
  harness.ask(1, read);
  harness.acceptorsHaveNothing();
  expect(harness.ask(2, read).send[0]?.message).toMatchObject({ address: { seen: 1 } });
});
