/**
 * The gateway's scheduler on a model of the runtime's event loop, in virtual time. Clients send at a fixed rate, and
 * retry. The model has one thread. Each turn reads all requests that have arrived, and a call needs several turns.
 * The objects use that thread too, or have a thread and a queue of their own.
 */
import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { FairScheduler } from "../../../workers/isolate/scheduler/fair-scheduler.ts";
import type { Entrant } from "../../../workers/isolate/scheduler/turns.ts";
import type { Verdict } from "../../../workers/isolate/scheduler/waiting-queue.ts";

/** The processor time of a request's arrival, and of its work, in ms. So a refusal costs a quarter of a success. */
const costMs = { arrival: 0.25, work: 0.75 };
const capacity = 1_000;
/** A call to an object needs this many turns, and fails after `callMs`. */
const turnsOfCall = 6;
const callMs = 2_000;
const seconds = 24;

interface Load {
  readonly perSecond: number;
  readonly pause?: { readonly from: number; readonly until: number };
  /** A client gives up an attempt after this many ms. It retries once, a second after a failure. */
  readonly attemptMs: number;
  readonly clients?: number;
  /** Objects in another process: their time for each call, and the round trip to them, in ms. */
  readonly remote?: { readonly workMs: number; readonly distanceMs: number };
}

interface Call {
  readonly attempt: Attempt;
  readonly startedAt: number;
  readonly answeredAt: number;
  turns: number;
  readonly respond: () => void;
}

interface Attempt {
  readonly client: string;
  readonly sentAt: number;
  readonly mayRetry: boolean;
}

/** Tasks in the order of their times. Most are added near the end. */
class Agenda {
  readonly #tasks: { readonly at: number; run: (() => void) | null }[] = [];

  add(at: number, run: () => void): () => void {
    const task: { readonly at: number; run: (() => void) | null } = { at, run };
    const after = at <= (this.#tasks[0]?.at ?? Infinity) ? -1 : this.#tasks.findLastIndex((one) => one.at <= at);
    this.#tasks.splice(after + 1, 0, task);
    return () => (task.run = null);
  }

  runUntil(now: number): void {
    const later = this.#tasks.findIndex(({ at }) => at > now);
    for (const task of this.#tasks.splice(0, later < 0 ? Infinity : later)) task.run?.();
  }
}

class Gateway {
  /** When each call of the crowd succeeded, and when each of the quiet client was sent and how long it took. */
  readonly successes: number[] = [];
  readonly quiet: { readonly sentAt: number; readonly ms: number }[] = [];
  readonly #load: Load;
  readonly #scheduler = new FairScheduler();
  readonly #timers = new Agenda();
  readonly #arrivals = new Agenda();
  #calls: Call[] = [];
  #objectFreeAt = 0;
  #now = 0;

  constructor(load: Load) {
    this.#load = load;
  }

  async run(): Promise<this> {
    const { perSecond, pause, clients = 1 } = this.#load;
    for (let sent = 0, quietAt = 0; this.#now < seconds * 1_000; this.#now += 1) {
      if (pause !== undefined && this.#now >= pause.from) this.#now = Math.max(this.#now, pause.until);
      const began = this.#now;
      this.#arrivals.runUntil(began);
      for (; sent < (began * perSecond) / 1_000; sent += 1)
        this.#arrive({ client: `visitor ${sent % clients}`, sentAt: (sent * 1_000) / perSecond, mayRetry: true });
      for (; quietAt <= began; quietAt += 400) this.#arrive({ client: "quiet", sentAt: quietAt, mayRetry: false });
      this.#timers.runUntil(this.#now);
      await setImmediate();
      this.#advanceCalls();
    }
    return this;
  }

  /** The crowd's successes a second, from this time to the end. */
  goodputFrom(ms: number): number {
    return this.successes.filter((at) => at >= ms).length / (seconds - ms / 1_000);
  }

  #hasLeft({ sentAt }: Attempt): boolean {
    return this.#now > sentAt + this.#load.attemptMs;
  }

  #arrive(attempt: Attempt): void {
    this.#now += costMs.arrival;
    const entrant: Entrant = {
      client: attempt.client,
      arrivedAt: this.#now,
      kind: () => (attempt.client === "quiet" ? "leases" : "decisions"),
      now: () => this.#now,
      after: (ms, then) => this.#timers.add(this.#now + ms, then),
      afterwards: () => undefined,
    };
    void this.#scheduler.schedule(attempt, entrant, 0, async (verdict: Verdict) => {
      if (verdict.type === "refuse") return this.#end(attempt, false);
      const answeredAt = this.#work(attempt);
      const leaveLane = this.#scheduler.enterLane(attempt, this.#load.remote?.distanceMs ?? 0);
      await new Promise<void>((respond) =>
        this.#calls.push({ attempt, startedAt: this.#now, answeredAt, turns: turnsOfCall, respond }),
      );
      leaveLane?.();
    });
  }

  /** @returns when the object has answered. The quiet client has an object of its own. */
  #work({ client }: Attempt): number {
    const { remote } = this.#load;
    if (remote === undefined || client === "quiet") return (this.#now += costMs.work);
    this.#objectFreeAt = Math.max(this.#objectFreeAt, this.#now) + remote.workMs;
    return this.#objectFreeAt + remote.distanceMs;
  }

  #advanceCalls(): void {
    for (const call of this.#calls) {
      call.turns = Math.max(call.turns - 1, this.#now < call.answeredAt ? 1 : 0);
      const isLate = this.#now > call.startedAt + callMs;
      if (isLate) call.turns = 0;
      if (call.turns > 0) continue;
      call.respond();
      this.#end(call.attempt, !isLate && !this.#hasLeft(call.attempt));
    }
    this.#calls = this.#calls.filter(({ turns }) => turns > 0);
  }

  #end({ client, sentAt, mayRetry }: Attempt, isSuccess: boolean): void {
    const retryAt = this.#now + 1_000;
    if (client === "quiet") this.quiet.push({ sentAt, ms: isSuccess ? this.#now - sentAt : Infinity });
    else if (isSuccess) this.successes.push(this.#now);
    else if (mayRetry) this.#arrivals.add(retryAt, () => this.#arrive({ client, sentAt: retryAt, mayRetry: false }));
  }
}

function expectQuietServed({ quiet }: Gateway, fromMs: number): void {
  const times = quiet.filter(({ sentAt }) => sentAt >= fromMs).map(({ ms }) => ms);
  expect(times.length, "the quiet client was held up").toBeGreaterThan(10);
  expect(Math.max(...times), "the quiet client was held up").toBeLessThan(1_000);
}

it.each([1, 5_000])("[G70] %i clients below the capacity recover from a pause of 5 s", async (clients) => {
  const perSecond = 0.7 * capacity;
  const gateway = await new Gateway({
    perSecond,
    clients,
    attemptMs: 6_000,
    pause: { from: 1_000, until: 6_000 },
  }).run();
  expect(gateway.goodputFrom(11_000), "the gateway has not recovered").toBeGreaterThan(0.95 * perSecond);
  expectQuietServed(gateway, 8_000);
});

it.each([6_000, 1_500])("[G70] an overload does not stop clients that give up after %i ms", async (attemptMs) => {
  const gateway = await new Gateway({ perSecond: 1.5 * capacity, attemptMs }).run();
  expect(gateway.goodputFrom(14_000), "the goodput has collapsed").toBeGreaterThan(0.4 * capacity);
  expectQuietServed(gateway, 14_000);
});

const slowObjects = { perSecond: 500, remote: { workMs: 2, distanceMs: 0 } };

it("[G70] objects in another process recover from a pause of 5 s", async () => {
  const [perSecond, pause] = [0.7 * slowObjects.perSecond, { from: 1_000, until: 6_000 }];
  const gateway = await new Gateway({ ...slowObjects, perSecond, attemptMs: 6_000, pause }).run();
  expect(gateway.goodputFrom(11_000), "the gateway has not recovered").toBeGreaterThan(0.95 * perSecond);
});

it("[G70] objects in another process keep their rate under twice that load", async () => {
  const gateway = await new Gateway({ ...slowObjects, perSecond: 2 * slowObjects.perSecond, attemptMs: 6_000 }).run();
  expect(gateway.goodputFrom(14_000), "the goodput has collapsed").toBeGreaterThan(0.9 * slowObjects.perSecond);
  expectQuietServed(gateway, 14_000);
});

it("[G70] distant objects get as many calls as near ones", async () => {
  const gateway = await new Gateway({
    perSecond: capacity,
    attemptMs: 6_000,
    remote: { workMs: 0.1, distanceMs: 900 },
  }).run();
  expect(gateway.goodputFrom(14_000), "the distance has cost calls").toBeGreaterThan(0.99 * capacity);
});
