/**
 * Random clients, writes and faults against the bridge's Watch service. Each message is compared with the model's list
 * of events. `SYNOD_WATCH_SEEDS=2000` runs more seeds.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { failing } from "../../../../../src/bridges/etcd/errors.ts";
import { watchLimits } from "../../../../../src/bridges/etcd/watch/limits.ts";
import type { CreateRequest, EventJson } from "../../../../../src/bridges/etcd/watch/messages.ts";
import { RandomStream } from "../../../../support/random-stream.ts";
import { elapse, fixture, type Client, type Received } from "./client.ts";
import { asRequested, b64, isInRange, key, prefix, revisionOf, textOf } from "./model-synod.ts";
import type { Change, ModelSynod } from "./model-synod.ts";

const realLimits = { ...watchLimits };
beforeEach(() => {
  vi.useFakeTimers();
  // A few small events then fill a feed, a message or a fragment.
  Object.assign(watchLimits, { feedBytes: 1_500, messageBytes: 900, fragmentBytes: 50, streamPages: 2, feedRanges: 3 });
});
afterEach(() => {
  vi.useRealTimers();
  Object.assign(watchLimits, realLimits);
});

const keys = ["a1", "a2", "a21", "b1", "b2", "c"];
const ranges = [...keys.map(key), prefix("a"), prefix("a2"), prefix("b"), { key: b64("a2"), range_end: b64("\0") }];
const counts = { events: 0, fragments: 0, progress: 0, notified: 0, compacted: 0, refused: 0, unavailable: 0 };

interface Running {
  readonly request: CreateRequest;
  next: number;
  fragments: EventJson[];
  isCancelled: boolean;
}

/** Sends requests for one client, and checks each message that it gets. */
class Checked {
  readonly client: Client;
  readonly #synod: ModelSynod;
  readonly #isLimited: boolean;
  /** Requests without a response, with the store's revision when they were sent. */
  readonly #creations: { readonly request: CreateRequest; readonly at: number }[] = [];
  readonly #progress: number[] = [];
  readonly #running = new Map<string, Running>();
  #highest = 0;
  #ids = 0;
  #fault: unknown = null;

  constructor(synod: ModelSynod, client: Client, isLimited: boolean) {
    this.#synod = synod;
    this.client = client;
    this.#isLimited = isLimited;
    client.onMessage = (message) => {
      try {
        this.#check(message);
      } catch (error) {
        this.#fault ??= error;
      }
    };
  }

  watch(options: CreateRequest): void {
    const request = { ...options, watch_id: String((this.#ids += 1)) };
    this.#creations.push({ request, at: this.#synod.revision });
    this.client.watch(request);
  }

  cancel(random: RandomStream): void {
    if (this.#running.size === 0) return;
    const [id, watch] = random.pick([...this.#running]);
    watch.isCancelled = true;
    this.client.send({ cancel_request: { watch_id: id } });
  }

  requestProgress(): void {
    this.#progress.push(this.#synod.revision);
    this.client.send({ progress_request: {} });
  }

  checkMessages(): void {
    assert.ifError(this.#fault);
  }

  checkComplete(): void {
    if (this.client.error !== null) {
      expect(this.client.error).toMatchObject({ code: 14 });
      assert(
        [...this.#running.values()].every(({ isCancelled }) => isCancelled),
        "[I16] an outage has ended a watch",
      );
      counts.unavailable += 1;
      return;
    }
    assert.deepEqual([this.#creations, this.#progress], [[], []], "[I16] a request has no response");
    for (const watch of this.#running.values()) {
      assert(!watch.isCancelled, "a cancellation has no response");
      assert.deepEqual(this.#due(watch, Infinity), [], "[I10] events are missing at the end");
    }
  }

  #due({ request, next }: Running, upTo: number): readonly EventJson[] {
    return this.#synod.events
      .filter((event) => revisionOf(event) >= next && revisionOf(event) <= upTo)
      .filter(({ kv }) => isInRange(request, textOf(kv?.key)))
      .filter(({ type }) => !request.filters?.includes(type === "DELETE" ? "NODELETE" : "NOPUT"))
      .map((event) => asRequested(request, event));
  }

  #check(message: Received): void {
    const revision = Number(message.header?.revision);
    assert(revision <= this.#synod.revision, "[I12] a header is above the store's revision");
    if (message.created === true) return this.#created(message, revision);
    if (message.watch_id === "-1") return this.#progressed(revision);
    const watch = this.#running.get(message.watch_id ?? "");
    assert(watch !== undefined, "a message for a watch that does not run");
    if (message.canceled === true) {
      const compacted = Number(message.compact_revision ?? 0);
      assert(watch.isCancelled || watch.next < compacted, "[I10] a watch is cancelled without a cause");
      counts.compacted += Number(compacted > 0);
      return void this.#running.delete(message.watch_id ?? "");
    }
    this.#highest = Math.max(this.#highest, revision);
    watch.fragments.push(...(message.events ?? []));
    if (message.fragment === true) {
      counts.fragments += 1;
      return assert(watch.request.fragment, "[I11] a fragment that was not requested");
    }
    assert(revision >= watch.next - 1, "[I12] the revision of a watch has gone back");
    assert.deepEqual(watch.fragments, this.#due(watch, revision), "[I10] [I11] a gap, a duplicate or a wrong event");
    counts[watch.fragments.length > 0 ? "events" : "notified"] += 1;
    [watch.next, watch.fragments] = [revision + 1, []];
  }

  #created({ watch_id: id = "" }: Received, revision: number): void {
    const { request, at } = this.#creations.shift() ?? assert.fail("a creation that was not requested");
    const isDenied = this.#isLimited && ["c", "x"].some((name) => isInRange(request, name));
    assert.equal(id, isDenied ? "-1" : request.watch_id, "[I13] a wrong response to a creation");
    if (isDenied) return void (counts.refused += 1);
    assert(revision >= at, "[I10] a watch is created at an old revision");
    this.#highest = Math.max(this.#highest, revision);
    const next = Number(request.start_revision ?? revision + 1);
    this.#running.set(id, { request, next, fragments: [], isCancelled: false });
  }

  #progressed(revision: number): void {
    assert(revision >= (this.#progress.shift() ?? Infinity), "[I12] progress is below the store's revision");
    assert(revision >= this.#highest, "[I12] progress is behind an earlier message");
    this.#highest = revision;
    for (const watch of this.#running.values()) {
      if (watch.isCancelled) continue;
      assert.deepEqual(this.#due(watch, revision), [], "[I12] progress is ahead of an event");
      watch.next = Math.max(watch.next, revision + 1);
    }
    counts.progress += 1;
  }
}

function randomWatch(random: RandomStream, revision: number): CreateRequest {
  return {
    ...random.pick(ranges),
    ...(random.chance(0.5) && { start_revision: String(Math.max(1, revision + random.whole(-15, 4))) }),
    filters: ["NOPUT", "NODELETE"].filter(() => random.chance(0.1)),
    prev_kv: random.chance(0.3),
    fragment: random.chance(0.3),
    progress_notify: random.chance(0.3),
  };
}

async function run(seed: number): Promise<void> {
  const random = new RandomStream(seed);
  const { synod, connect } = fixture();
  synod.tokens.set("limited", ["a", "b"]);
  synod.takesLists = seed % 4 !== 0;
  synod.eventsPerMessage = random.pick([1, 3, 1000]);
  synod.latencyMs = () => random.pick([1, 1, 3, 20]);
  synod.lag = () => (random.chance(0.2) ? random.whole(0, Math.min(3, synod.revision - synod.compacted)) : 0);
  const join = (): Checked => {
    const isLimited = random.chance(0.5);
    return new Checked(synod, connect(isLimited ? "limited" : undefined), isLimited);
  };
  const clients = [join(), join(), join()];
  const change = (name: string): Change => [name, random.chance(0.2) ? null : String(synod.revision)];
  const actions: readonly (readonly [weight: number, act: (one: Checked) => unknown])[] = [
    [40, () => synod.write(...keys.filter(() => random.chance(0.3)).map(change))],
    [12, (one) => one.watch(randomWatch(random, synod.revision))],
    [10, (one) => one.requestProgress()],
    [3, (one) => one.cancel(random)],
    [6, (one) => (one.client.isReading = random.chance(0.6))],
    [1, (one) => (one.checkMessages(), one.client.leave(), clients.splice(clients.indexOf(one), 1, join()))],
    [3, () => synod.cut()],
    [1, () => (synod.compacted = Math.max(synod.compacted, synod.revision - random.whole(0, 20)))],
    [1, () => Object.assign(synod, random.pick<object>([{ failure: failing.timedOut() }, { isSilent: true }])).wake()],
    [6, () => Object.assign(synod, { failure: null, isSilent: false }).wake()],
  ];
  const choices = actions.flatMap(([weight, act]) => Array.from({ length: weight }, () => act));
  for (let step = 0; step < 200; step += 1) {
    random.pick(choices)(random.pick(clients));
    await elapse(random.chance(0.02) ? 7_000 : random.pick([0, 1, 2, 10, 100]));
  }
  Object.assign(synod, { failure: null, isSilent: false, lag: () => 0 }).wake();
  for (const one of clients) one.client.isReading = true;
  await elapse(25_000);
  for (const one of clients) {
    one.checkMessages();
    one.checkComplete();
    one.client.leave();
  }
  await elapse(3_000);
  assert.deepEqual([synod.open.size, vi.getTimerCount()], [0, 0], "[I14] requests or timers remain");
}

it("[I10] [I11] [I12] [I16] each watch gets exactly its events, through outages, compactions and pauses", async () => {
  for (let seed = 1; seed <= Number(process.env["SYNOD_WATCH_SEEDS"] ?? 20); seed += 1) {
    await run(seed).catch((error: Error) => {
      error.message = `seed ${seed}: ${error.message}`;
      throw error;
    });
  }
  for (const [name, count] of Object.entries(counts)) expect(count, name).toBeGreaterThan(0);
});
