/** Counts the entries of the log that pushed jobs take, with a leader's core and its pusher. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { expectedQueues } from "../../../../../src/replica/jobs/expected-jobs.ts";
import type { ClientReply, ClientRequest } from "../../../../../src/replica/messages.ts";
import type { Event, StepEffects } from "../../../../../src/replica/step.ts";
import type { JobCommand } from "../../../../../src/store/jobs/commands.ts";
import { unshared } from "../../../../../src/support/memory/memory-budget.ts";
import { requestId, slot } from "../../../../../src/support/brand.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { requestTimer } from "../../../../../workers/adapters/timers.ts";
import { Pusher } from "../../../../../workers/objects/replica/jobs/pusher.ts";
import { done, Jobs } from "../../../../support/store/job-driver.ts";
import { members, ReplicaHarness } from "../../../replica/harness.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A leader whose queues `a`, `b` and `c` have a URL. */
class Leader extends ReplicaHarness {
  readonly #answers: ((reply: ClientReply) => void)[] = [() => undefined];
  readonly #pushed: string[] = [];
  readonly #pusher = new Pusher({
    namespace: "n",
    region: "wnam",
    store: this.store,
    memory: unshared,
    random: seededRandom(2),
    now: () => this.now,
    logNow: () => this.now,
    hasLeft: () => false,
    follows: () => false,
    ask: async (request) => Promise.resolve().then(async () => this.#request(request)),
    deliver: async (_, { queue }) => done(this.#pushed.push(queue)),
    after: requestTimer,
    alarmIn: () => undefined,
    afterwards: () => undefined,
  });

  constructor() {
    super(seededRandom(1), members);
    const earlier = Object.assign(new Jobs(), { now: this.now });
    const push = { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 1000 };
    for (const queue of ["a", "b", "c"]) Object.assign(earlier, { queue }).update({ push });
    const batches = earlier.store.batchesFrom(slot(1), 100_000, 100);
    this.learn(...(batches === "gone" ? [] : batches.map(({ value }) => value)));
    this.takeOver(0);
  }

  override step(event: Event): StepEffects {
    const effects = super.step(event);
    for (const { handle, body } of effects.reply) this.#answers[handle]?.(body as ClientReply);
    this.#pusher.reportAndClaim(effects.expectedQueues);
    return effects;
  }

  async #request(request: ClientRequest): Promise<ClientReply> {
    return new Promise((resolve) => void this.ask(this.#answers.push(resolve) - 1, request));
  }

  /** Sends the command, and lets a second pass. @returns the number of new entries, and the queue of each push. */
  async entriesOf(command?: JobCommand): Promise<readonly [number, string]> {
    const before = this.store.appliedSlot;
    if (command)
      void this.#request({ type: "write", id: requestId(`${before}`), operation: { type: "jobs", command } });
    for (let round = 0; round < 20; round += 1) {
      await vi.advanceTimersByTimeAsync(50);
      this.now += 50;
      this.step({ type: "wake" });
      await vi.advanceTimersByTimeAsync(0);
      for (const { call, message } of this.sent.splice(0)) {
        if (message.type !== "protocol") continue;
        const body =
          message.body.type === "accept"
            ? ({ type: "accepted", ballot: message.body.ballot, slot: message.body.slot } as const)
            : ({ type: "standing", promised: null, votes: [], floor: slot(0), highest: slot(0), next: null } as const);
        this.step({ type: "acceptor-answer", call, clock: this.now, reply: { type: "protocol", counter: 3, body } });
        await vi.advanceTimersByTimeAsync(0);
      }
    }
    return [this.store.appliedSlot - before, this.#pushed.splice(0).join("")];
  }
}

const job = { data: "1", key: "once", group: "", priority: 5, delayMs: 0, attemptsMax: 0 };

test("[J82] an added job takes two entries, and a duplicate one", async () => {
  const leader = new Leader();
  expect(await leader.entriesOf({ type: "add", queue: "a", jobs: [job] })).toEqual([2, "a"]);
  expect(await leader.entriesOf({ type: "add", queue: "a", jobs: [job] })).toEqual([1, ""]);
});

test("[J82] an add is applied although no claim follows, as after its handler was removed", async () => {
  const leader = new Leader();
  await leader.entriesOf({ type: "queue", command: { type: "update", queue: "d", changes: { declared: {} } } });
  expect(await leader.entriesOf({ type: "add", queue: "d", jobs: [job] })).toEqual([1, ""]);
});

test("[J82] an add to a queue of workers waits for no claim", () => {
  const adds = ["a", "pulled"].map((queue) => ({ type: "add", queue, jobs: [job] }) as const);
  expect(expectedQueues(new Leader().store, adds)).toEqual(["a"]);
});

async function firing(leader: Leader, kind: "job" | "run", name: string): Promise<unknown> {
  const target = { kind, name, data: "{}", group: "", priority: 5, attemptsMax: 0 };
  const settings = { cron: "* * * * *", zone: "UTC", missed: "latest", overlap: "allow", jitterMs: 0, target } as const;
  await leader.entriesOf({ type: "schedule", command: { type: "set", schedule: "s", settings } });
  leader.now = leader.store.firstTimer("scheduleTimers");
  return leader.entriesOf();
}

test("[J82] a schedule's firing takes two entries", async () => {
  expect(await firing(new Leader(), "job", "a")).toEqual([2, "a"]);
});

test("[J82] a run takes one entry to start, and one for each step or pair of parallel steps", async () => {
  const leader = new Leader();
  const steps = [
    { name: "first", queue: "a", after: [] },
    { name: "again", queue: "a", after: ["first"] },
    { name: "left", queue: "b", after: ["again"] },
    { name: "right", queue: "c", after: ["again"] },
  ].map((step) => ({ ...step, type: "jobs", attemptsMax: 0, each: null }));
  await leader.entriesOf({ type: "run", command: { type: "define", workflow: "w", text: JSON.stringify(steps) } });
  const start = { type: "start", workflow: "w", input: "{}", key: null, group: "", priority: 5 } as const;
  expect(await leader.entriesOf({ type: "run", command: start })).toEqual([4, "aabc"]);
  expect(await firing(leader, "run", "w")).toEqual([4, "aabc"]);
});
