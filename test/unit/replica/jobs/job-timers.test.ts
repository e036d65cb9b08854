/** A replica that has learned a schedule from its leader, which then fails. */
import { expect, test, vi } from "vitest";
import { encodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { Schedules } from "../../store/jobs/schedules/driver.ts";
import { Jobs } from "../../../support/store/job-driver.ts";
import { queue } from "../../../support/store/workflow-driver.ts";
import { ReplicaHarness, members, read, write } from "../harness.ts";

function following() {
  const harness = new ReplicaHarness(seededRandom(1), members);
  const leader = new Schedules().at(harness.now).put();
  const batches = leader.store.batchesFrom(slot(1), 100_000, 10);
  const { alarmAt } = harness.learn(...(batches === "gone" ? [] : batches.map(({ value }) => value)));
  return { harness, alarmAt, due: leader.store.firstTimer("scheduleTimers") };
}

/** Runs the replica's timers and alarms until a time. No other replica answers. @returns its last alarm. */
function runAlone(harness: ReplicaHarness, end: number, hasMajority: boolean): number | null {
  for (;;) {
    harness.step({ type: "alarm" });
    while (harness.sent.length > 0) {
      for (const sent of harness.sent.splice(0)) {
        const { call, message } = sent;
        if (message.type !== "protocol") harness.step({ type: "replica-answer", call, reply: null });
        else if (!hasMajority) harness.step({ type: "acceptor-answer", call, reply: null });
        else {
          const others = harness.sent.splice(0, Infinity, sent);
          if (message.body.type === "prepare") harness.acceptorsPromise();
          else if (message.body.type === "accept") harness.acceptorsVote();
          else harness.acceptorsHaveNothing();
          harness.sent.push(...others);
        }
      }
    }
    const { wakeAt, alarmAt } = harness.step({ type: "wake" });
    const next = Math.min(wakeAt ?? Infinity, alarmAt ?? Infinity);
    if (next > end) return alarmAt;
    harness.now = next;
  }
}

const waiting = ({ store }: ReplicaHarness): number =>
  store.jobs({ queue, which: "waiting", after: null, limit: 9 }).jobs.length;

test("[J8] a follower starts the job of a leader that has failed, once, and sleeps until the next time", () => {
  const { harness, alarmAt, due } = following();
  expect(alarmAt).toBe(due + limits.store.expiryFallbackMs);
  harness.now = due + limits.store.expiryFallbackMs;
  expect(runAlone(harness, due + 10_000, true)).toBe(due + 3_600_000);
  expect(waiting(harness)).toBe(1);
});

test("[J8] a time without a majority starts its job when the majority is back", () => {
  const { harness, due } = following();
  harness.now = due;
  harness.now = runAlone(harness, due + 60_000, false) ?? Infinity;
  expect(waiting(harness)).toBe(0);
  runAlone(harness, due + 90_000, true);
  expect(waiting(harness)).toBe(1);
});

test("[J13] a follower finishes the bulk change of a leader that has failed, and then sets no alarm", () => {
  const harness = new ReplicaHarness(seededRandom(1), members);
  const leader = Object.assign(new Jobs(), { now: harness.now });
  for (const length of [1000, 1000, 1]) leader.add(...Array.from({ length }, () => ({})));
  leader.bulk("delete", "waiting");
  const batches = leader.store.batchesFrom(slot(1), 1_000_000, 10);
  harness.learn(...(batches === "gone" ? [] : batches.map(({ value }) => value)));
  expect(waiting(harness)).toBe(9);
  // J61: one timer is left, which deletes the counters of the empty queue after a week.
  const weekLater = harness.now + limits.jobs.endedJobsMs;
  const alarmAt = runAlone(harness, harness.now + 60_000, true) ?? 0;
  expect([alarmAt > weekLater, waiting(harness)]).toEqual([true, 0]);
  harness.now = alarmAt;
  expect(runAlone(harness, alarmAt + 60_000, true)).toBeNull();
});

test("a plain put and get read no timer", () => {
  const { harness } = following();
  const statements = vi.spyOn(harness.sql, "all");
  harness.ask(1, write);
  harness.ask(2, read);
  runAlone(harness, harness.now + 3000, true);
  expect([harness.answer(1)?.type, harness.answer(2)?.type]).toEqual(["outcome", "result"]);
  expect(statements.mock.calls.filter(([statement]) => statement.includes("job_order"))).toEqual([]);
});

test.each([
  [-1, 1],
  [0, 0],
])("[O3] %i bytes from the end of the quota's reserve, a planned time starts %i jobs, and passes", (bytes, jobs) => {
  const { harness, due } = following();
  harness.usedBytes = limits.store.defaultQuotaBytes + limits.store.quotaReserveBytes + bytes;
  harness.learn(encodeBatch(harness.store.logTime, [], 5));
  harness.now = due + limits.store.expiryFallbackMs;
  expect(runAlone(harness, due + 10_000, true)).toBe(due + 3_600_000);
  expect(waiting(harness)).toBe(jobs);
});
