/** Peers that load snapshots from a replica whose keys and jobs keep changing. */
import { expect, it, onTestFinished } from "vitest";
import type { PeerReply } from "../../../../src/replica/messages.ts";
import { SnapshotServer } from "../../../../src/replica/sync/snapshot-server.ts";
import { instant, nextSlot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { MemoryBudget, type MemoryShare } from "../../../../src/support/memory/memory-budget.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { lower } from "../../../support/lower-limits.ts";
import { compact, Driver, put, smallLimits } from "../../../support/store/driver.ts";
import { Jobs } from "../../../support/store/job-driver.ts";
import { backUp } from "../../store/restore/driver.ts";

class Source {
  usedBytes = 0;
  readonly jobs = new Jobs({ limits: { ...smallLimits, backupPageRows: 2 }, usedBytes: () => this.usedBytes });
  readonly server: SnapshotServer;
  readonly random = seededRandom(1);

  constructor(memory?: MemoryShare) {
    this.server = new SnapshotServer(this.jobs.store, memory);
    this.jobs.add(...Array.from({ length: 30 }, () => ({})));
    for (let n = 0; n < 30; n += 1) this.jobs.one(put(`k${n}`, "old"));
  }

  /** One event after a pause. It changes a job and a key, and applies a batch that changes nothing. */
  work(pauseMs = 20_000): void {
    this.jobs.now += pauseMs;
    this.server.closeIfUnused(instant(this.jobs.now));
    this.jobs.claim();
    this.jobs.one(put("k9", String(this.jobs.now)));
    this.jobs.apply();
  }
}

class Peer {
  readonly #source: Source;
  readonly #region: string;
  readonly #target = new Driver({ limits: smallLimits });
  #id: string | null = null;
  cursor: string | null = null;

  constructor(source: Source, region = "weur") {
    this.#source = source;
    this.#region = region;
    this.#target.store.beginLoad();
  }

  ask(cursor = this.cursor): PeerReply {
    const { server, jobs, random } = this.#source;
    const request = { type: "snapshot", id: this.#id, cursor } as const;
    return server.page(request, instant(jobs.now), random, this.#region);
  }

  /** Loads one page, or some of the later batches. @returns true if the peer has caught up. */
  advance(): boolean {
    const { store } = this.#target;
    if (!store.loading) return this.#fetchBatches();
    const reply = this.ask();
    if (reply.type !== "snapshot-page") throw new Error(reply.type);
    this.#id = reply.id;
    this.cursor = reply.next;
    expect(store.loadPage(reply.rows)).toBeNull();
    if (reply.next === null) expect(store.endLoad()).toBeNull();
    return false;
  }

  #fetchBatches(): boolean {
    const { server, jobs } = this.#source;
    const { store } = this.#target;
    const from = nextSlot(store.appliedSlot);
    const batches = jobs.store.batchesFrom(from, Infinity, 16);
    if (batches === "gone") throw new Error(batches);
    for (const { value } of batches) this.#target.applyText(value);
    const hasMore = store.appliedSlot < jobs.store.appliedSlot;
    server.batchesAsked(this.#region, from, hasMore, instant(jobs.now));
    if (!hasMore) expect(store.digest()).toBe(jobs.store.digest());
    return !hasMore;
  }
}

it("[L34] a peer that reads for over an hour catches up, and the history is cleared afterwards", () => {
  const source = new Source();
  const peer = new Peer(source);
  const { store, now: began } = source.jobs;
  while (!peer.advance()) source.work(limits.store.snapshotUnreadMs);
  expect(source.jobs.now - began).toBeGreaterThan(limits.store.historyMs);
  const reached = store.appliedSlot;
  for (let n = 0; n < 15; n += 1) source.work(1_000);
  expect(store.firstKeptSlot).toBeGreaterThan(reached);
});

it("[L34] a second peer that begins later and reads faster does not end the first one's snapshot", () => {
  const source = new Source();
  const slow = new Peer(source, "weur");
  const fast = new Peer(source, "enam");
  slow.advance();
  source.work(100_000);
  while (!fast.advance()) source.work(200);
  while (!slow.advance()) source.work();
});

it.each([0, 0.9])("[L34] compactions wait for a peer while %d of the quota is used", (share) => {
  onTestFinished(lower({ defaultQuotaBytes: 1_000_000 }));
  const source = new Source();
  source.usedBytes = share * source.jobs.store.usage.quotaBytes;
  const peer = new Peer(source);
  while (!peer.advance()) {
    source.work();
    source.jobs.one(compact(source.jobs.store.revision));
  }
});

it("[L34] history is not held back at the quota", () => {
  const source = new Source();
  source.usedBytes = limits.store.defaultQuotaBytes;
  const peer = new Peer(source);
  expect(() => {
    while (!peer.advance()) source.work();
  }).toThrow("no-snapshot");
});

it("[L34] history is not held back for a peer that has stopped reading", () => {
  const source = new Source();
  const peer = new Peer(source);
  const { appliedSlot } = source.jobs.store;
  peer.advance();
  for (let n = 0; n < 15; n += 1) source.work();
  expect(source.jobs.store.firstKeptSlot).toBeGreaterThan(appliedSlot + 1);
  expect(peer.ask().type).toBe("no-snapshot");
});

it("[L34] repeated and late requests do not end a snapshot of a busy queue", () => {
  const source = new Source();
  const peer = new Peer(source);
  peer.advance();
  const early = peer.cursor;
  source.jobs.claim(20);
  while (peer.cursor !== null) {
    peer.ask();
    source.work();
    peer.advance();
    peer.ask(early);
  }
  while (!peer.advance()) source.work();
});

it("[L34] if the memory suffices for one snapshot, the earlier one stays", () => {
  onTestFinished(lower({ reservedSnapshotBytes: 1_000 }));
  const source = new Source(new MemoryBudget(0).share("a", 0));
  const peers = [new Peer(source, "weur"), new Peer(source, "enam")];
  for (const peer of peers) peer.advance();
  for (let n = 0; n < 10; n += 1) source.jobs.one(put("a", "1"), { fingerprint: "f" });
  expect(peers.map((peer) => peer.ask().type)).toEqual(["snapshot-page", "no-snapshot"]);
});

it("[L34] [Y8] a backup that outlasts the history has the state of its first page", () => {
  const source = new Source();
  source.work();
  const linesOf = ({ pages }: ReturnType<typeof backUp>) => new Set(pages.flat().map((line) => JSON.stringify(line)));
  const undisturbed = backUp(source.jobs);
  expect(linesOf(backUp(source.jobs, () => source.work(1_000)))).toEqual(linesOf(undisturbed));
});

it("[L7] a first page shares a snapshot only if it has the required slot", () => {
  const jobs = new Jobs();
  const [server, random] = [new SnapshotServer(jobs.store), seededRandom(1)];
  jobs.add({});
  const earlier = jobs.store.appliedSlot;
  const open = (atLeast: typeof earlier) =>
    server.page({ type: "snapshot", id: null, cursor: null, atLeast }, instant(0), random, "weur");
  open(earlier);
  jobs.add({});
  expect(open(earlier)).toMatchObject({ slot: earlier });
  expect(open(jobs.store.appliedSlot)).toMatchObject({ slot: jobs.store.appliedSlot });
});
