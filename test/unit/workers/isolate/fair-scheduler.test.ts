/** Requests that take turns at one gateway, with timers that the test fires. */
import { beforeEach, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { clientOf, FairScheduler } from "../../../../workers/isolate/scheduler/fair-scheduler.ts";
import type { Entrant } from "../../../../workers/isolate/scheduler/turns.ts";
import type { Verdict } from "../../../../workers/isolate/scheduler/waiting-queue.ts";

const { requestsPerTurn, busyRequests, startsPerTurn, newestFirstMs, startWaitMs, turnWaitMs } = limits.gateway;
const { backlogRequests, floodRequests, refusalsPerTurn, refusedByMs } = limits.gateway;
/** Each timer with its length. */
const timers = new Map<() => void, number>();
let queue: FairScheduler;
let now: number;
/** Requests stay open until a test resolves this. */
let responses: PromiseWithResolvers<void>;
/** The requests of `flood` by their numbers, in the order of their verdicts. */
let started: number[];
let refused: number[];
let retryAfterSeconds: number[];
/** If set, each request that starts waits in a lane whose quickest call took this time. */
let laneMs: number | null;
let leaveLane: (() => void)[];

beforeEach(() => {
  timers.clear();
  responses = Promise.withResolvers();
  queue = new FairScheduler();
  [now, started, refused, retryAfterSeconds] = [0, [], [], []];
  [laneMs, leaveLane] = [null, []];
});

function after(ms: number, then: () => void): () => void {
  timers.set(then, ms);
  return () => void timers.delete(then);
}

/** @returns a function that gives the request's verdict so far. */
function send(given: Partial<Entrant>, then?: (verdict: Verdict) => void, bodyBytes = 0): () => string {
  const usual = { client: "greedy", kind: () => "puts", afterwards: () => undefined };
  let state = "wait";
  const entrant = { ...usual, arrivedAt: now, now: () => now, after, ...given };
  void queue.schedule(entrant, entrant, bodyBytes, async (verdict) => {
    state = verdict.type;
    const leave = laneMs === null ? null : queue.enterLane(entrant, laneMs);
    if (leave !== null) leaveLane.push(leave);
    then?.(verdict);
    await responses.promise;
  });
  return () => state;
}

function beActive(client: string): void {
  expect([send({ client })(), send({ client })()]).toEqual(["start", "start"]);
}

function flood(count: number): void {
  for (let at = 0; at < count; at += 1) {
    send({}, (verdict) => {
      (verdict.type === "start" ? started : refused).push(at);
      if (verdict.type === "refuse") retryAfterSeconds.push(verdict.retryAfterSeconds);
    });
  }
}

const timersOf = (ms: number) => [...timers.keys()].filter((then) => timers.get(then) === ms);

async function fire(due: readonly (() => void)[]): Promise<void> {
  for (const then of due) if (timers.delete(then)) then();
  await new Promise((resolve) => setImmediate(resolve));
}

const nextTurn = async (): Promise<void> => fire(timersOf(0));
async function allTurns(): Promise<void> {
  while (timersOf(0).length > 0) await nextTurn();
}
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

it("[G70] starts many requests of a client that is alone at once, and the rest in later turns", async () => {
  beActive("other");
  now = limits.gateway.activeClientMs;
  flood(2 * busyRequests);
  expect(started).toHaveLength(busyRequests - 2);
  await nextTurn();
  expect(started).toEqual(upTo(busyRequests - 2 + startsPerTurn));
  await allTurns();
  expect([started, timers.size]).toEqual([upTo(2 * busyRequests), 0]);
});

it("[G70] keeps a waiting request alive until it starts, because it may have to set the next timer", async () => {
  flood(busyRequests + startsPerTurn + 1);
  let open = 0;
  const afterwards = (work: Promise<unknown>): void => {
    open += 1;
    void work.then(() => (open -= 1));
  };
  const verdict = send({ afterwards });
  await nextTurn();
  expect([verdict(), open]).toEqual(["wait", 1]);
  await allTurns();
  expect([verdict(), open]).toEqual(["start", 0]);
});

it("[G70] never delays 256 callers, and sets no timer for them", async () => {
  for (let round = 1; round <= 3; round += 1) {
    flood(256);
    expect([started.length, timers.size]).toEqual([round * 256, 0]);
    responses.resolve();
    responses = Promise.withResolvers();
    await nextTurn();
  }
});

it("[G70] starts some requests in each turn beside open ones, and forgets those that never end", async () => {
  flood(busyRequests + 1);
  await nextTurn();
  await nextTurn();
  started = [];
  flood(startsPerTurn + 1);
  expect(started).toHaveLength(startsPerTurn);
  await nextTurn();
  await nextTurn();
  [now, started] = [limits.gateway.gatewayMs, []];
  flood(256);
  expect(started).toHaveLength(256);
});

it("[G70] serves the newest request of a queue that is far behind, and refuses those whose time is up", async () => {
  flood(busyRequests + startsPerTurn + 2);
  now = newestFirstMs;
  await nextTurn();
  expect(started[busyRequests]).toBe(busyRequests + startsPerTurn + 1);
  now = startWaitMs;
  await allTurns();
  expect(refused).toEqual([busyRequests, busyRequests + 1]);
  expect([started.length, timers.size]).toEqual([busyRequests + startsPerTurn, 0]);
});

it("[G70] refuses only some requests in a turn", async () => {
  flood(busyRequests + 3 * refusalsPerTurn);
  now = startWaitMs;
  await nextTurn();
  expect(refused).toHaveLength(refusalsPerTurn);
  await allTurns();
  expect([started.length, refused.length, timers.size]).toEqual([busyRequests, 3 * refusalsPerTurn, 0]);
});

it("[G70] is not busy after the requests' own timers have refused a queue", async () => {
  flood(busyRequests + 10 * refusalsPerTurn);
  now = refusedByMs;
  await fire(timersOf(refusedByMs));
  await allTurns();
  flood(1);
  started = [];
  flood(255);
  expect([refused.length, started.length]).toEqual([10 * refusalsPerTurn, 255]);
});

it("[G70] serves a flood newest first, until it has started half as many as still wait", async () => {
  flood(busyRequests + 3 * floodRequests);
  await allTurns();
  const [newest, oldest] = [started.slice(busyRequests, -2 * floodRequests), started.slice(-2 * floodRequests)];
  expect(newest).toEqual(upTo(floodRequests).map((at) => busyRequests + 3 * floodRequests - 1 - at));
  expect(oldest).toEqual(upTo(2 * floodRequests).map((at) => busyRequests + at));
});

/** The last request that starts at once finds the gateway busy, so it is the first that counts. */
const uncounted = busyRequests - 1;

it("[G70] starts no request while enough of its kind wait for objects, but those of other kinds", async () => {
  laneMs = 0;
  flood(1_000);
  await allTurns();
  // The requests of one turn count only after that turn has started them.
  expect(started.length - uncounted - backlogRequests).toSatisfy((more: number) => more >= 0 && more < startsPerTurn);
  expect(send({ kind: () => "leases" })()).toBe("start");

  const before = started.length;
  for (const leave of leaveLane.splice(0, 2 * startsPerTurn)) leave();
  await allTurns();
  expect(started).toHaveLength(before + 2 * startsPerTurn);
});

it("[G70] lets more requests wait for distant objects", async () => {
  laneMs = 300;
  flood(1_000);
  await allTurns();
  expect(started.length - uncounted - 600).toSatisfy((more: number) => more >= 0 && more < startsPerTurn);
});

it("[G70] does not wait for ever for requests that never leave their lane", async () => {
  laneMs = 0;
  flood(busyRequests + 2 * backlogRequests - startsPerTurn);
  await allTurns();
  now = limits.gateway.backlogMs;
  const late = send({});
  await allTurns();
  expect([late(), refused]).toEqual(["start", []]);
});

it("[G70] starts waiting requests when those in the lanes are late, also if no further request arrives", async () => {
  laneMs = 0;
  flood(busyRequests + 2 * backlogRequests - startsPerTurn);
  await allTurns();
  now = limits.gateway.backlogMs;
  await fire(timersOf(now));
  await allTurns();
  expect(started).toHaveLength(busyRequests + 2 * backlogRequests - startsPerTurn);
});

it("[G70] starts a waiting request of another kind behind a kind that is held", async () => {
  laneMs = 0;
  flood(1_000);
  await allTurns();
  const others = upTo(2 * startsPerTurn).map(() => send({ kind: () => "leases" }));
  await allTurns();
  expect(others.map((stateOf) => stateOf())).not.toContain("wait");
});

/** Starts a request in a busy gateway. @returns what names it in `enterLane`. */
async function startCounted(): Promise<object> {
  const request = {};
  const usual = { client: "greedy", kind: () => "puts", afterwards: () => undefined };
  void queue.schedule(request, { ...usual, arrivedAt: now, now: () => now, after }, 0, async () => responses.promise);
  await allTurns();
  return request;
}

it("[G70] counts a request once, however many lanes have a copy of it", async () => {
  flood(busyRequests);
  const request = await startCounted();
  for (let copy = 0; copy < backlogRequests; copy += 1) queue.enterLane(request, 0);
  laneMs = 0;
  for (let at = 0; at < backlogRequests; at += 1) send({ kind: () => "leases" });
  await allTurns();
  const next = send({});
  await allTurns();
  expect(next()).toBe("start");
});

it("[G70] does not count the calls of a stream after its response", async () => {
  flood(busyRequests);
  const request = await startCounted();
  expect(queue.enterLane(request, 0)).not.toBeNull();
  responses.resolve();
  await nextTurn();
  expect(queue.enterLane(request, 0)).toBeNull();
});

it.each([
  [1, 1],
  [2_001, 3],
  [9_001, 8],
])("[G70] asks the clients of a queue of %i requests to wait for %i s", async (length, seconds) => {
  flood(busyRequests + length);
  await fire(timersOf(refusedByMs).slice(0, 1));
  expect(retryAfterSeconds).toEqual([seconds]);
});

it("[G70] starts a request of another kind or client in the next turn", async () => {
  flood(3 * busyRequests);
  const others = [send({ kind: () => "leases" }), send({ client: "other" })];
  await nextTurn();
  expect(others.map((stateOf) => stateOf())).toEqual(["start", "start"]);
});

it("[G70] serves a crowd of different clients in the order of their arrival", async () => {
  const order: number[] = [];
  const visit = (at: number) => send({ client: `visitor ${at}` }, () => order.push(at));
  const count = 2 * busyRequests;
  for (const at of upTo(count)) visit(at);
  await nextTurn();
  visit(count);
  await allTurns();
  expect(order).toEqual(upTo(count + 1));
});

it("starts a few requests of a greedy client in each turn, and those of another client at once", async () => {
  beActive("other");
  flood(2 * requestsPerTurn + 1);
  expect(started).toHaveLength(requestsPerTurn);
  expect(send({ client: "other" })()).toBe("start");
  await nextTurn();
  expect(started).toHaveLength(2 * requestsPerTurn);
  await nextTurn();
  expect(started).toEqual(upTo(2 * requestsPerTurn + 1));
  await nextTurn();
  expect(timers.size).toBe(0);
});

it("continues if the platform has cancelled the timer of a turn", async () => {
  beActive("other");
  flood(requestsPerTurn + 3);
  for (const then of timersOf(0)) timers.delete(then);
  now = turnWaitMs;
  flood(1);
  await nextTurn();
  expect(started).toHaveLength(requestsPerTurn + 4);
});

it("[G70] counts the delay of a large body towards the wait for its start", async () => {
  beActive("other");
  const bytes = 100 * limits.gateway.sharedBytesPerMs;
  const [, delayed] = [send({}, undefined, bytes), send({}, undefined, bytes)];
  flood(requestsPerTurn);
  now = 100;
  await fire(timersOf(100));
  now = startWaitMs;
  await allTurns();
  expect(delayed()).toBe("refuse");
});

it("spreads large requests over time, but only beside another client", () => {
  const delays = (...gaps: number[]) => gaps.map((gapMs) => queue.delayOf("greedy", "bytes", 0, gapMs));
  flood(1);
  expect(delays(100, 100)).toEqual([0, 0]);
  beActive("other");
  expect(delays(100, 0.5, Number.NaN, 9_000, 1)).toEqual([0, 0, 0, 100, limits.gateway.largeRequestWaitMs]);
  expect([queue.delayOf("other", "bytes", 0, 100), queue.delayOf("greedy", "operations", 0, 100)]).toEqual([0, 0]);
});

/** Other clients send a request each at these times. @returns whether the greedy client is then delayed. */
function isDelayedBeside(names: readonly string[], times: readonly number[], tookMs = 0): boolean {
  queue = new FairScheduler();
  for (const at of times) {
    for (const name of names) {
      queue.activity.arrived("greedy", at);
      queue.activity.arrived(name, at)?.(at + tookMs);
    }
  }
  const now = times.at(-1) ?? 0;
  queue.activity.arrived("greedy", now);
  expect(queue.isShared("greedy", now + limits.gateway.activeClientMs)).toBe(false);
  return [1, 2].map(() => queue.delayOf("greedy", "bytes", now + limits.gateway.activeClientMs - 1, 100))[1] === 100;
}

it("does not delay a client beside two probes that arrive once a second, but beside three", () => {
  expect(isDelayedBeside(["a", "b"], [0, 1_000, 2_000], 500)).toBe(false);
  expect(isDelayedBeside(["a", "b", "c"], [0])).toBe(true);
  expect(isDelayedBeside(["a", "b", "c", "d", "e"], [0])).toBe(true);
});

it("delays a client beside one whose request closely follows its last request or response", () => {
  expect(isDelayedBeside(["a"], [0, limits.gateway.activeGapMs])).toBe(false);
  expect(isDelayedBeside(["a"], [0, limits.gateway.activeGapMs - 1])).toBe(true);
  expect(isDelayedBeside(["a"], [0, 3_000], 3_000 - limits.gateway.activeGapMs + 1)).toBe(true);
});

it("distinguishes clients by address and program", () => {
  const sent = [{}, { "cf-connecting-ip": "192.0.2.1" }, { "cf-connecting-ip": "192.0.2.1", "user-agent": "curl" }];
  expect(new Set(sent.map((headers) => clientOf(new Headers(headers), { root: true, id: "root" }))).size).toBe(3);
});
