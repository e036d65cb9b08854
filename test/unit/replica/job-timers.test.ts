/** A replica that has learned a schedule from its leader, which then fails. */
import { expect, test, vi } from "vitest";
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { Schedules } from "../jobs/driver.ts";
import { queue } from "../store/workflows/driver.ts";
import { Bench, members, read, write } from "./bench.ts";

function following() {
  const bench = new Bench(seededRandom(1), members);
  const leader = new Schedules().at(bench.now).put();
  const batches = leader.store.batchesFrom(slot(1), 100_000, 10);
  const { alarmAt } = bench.learn(...(batches === "gone" ? [] : batches.map(({ value }) => value)));
  return { bench, alarmAt, due: leader.store.firstTimer("scheduleTimers") };
}

/** Runs the replica's timers and alarms until a time. No other replica answers. @returns its last alarm. */
function runAlone(bench: Bench, end: number, hasMajority: boolean): number | null {
  for (;;) {
    bench.step({ type: "alarm" });
    while (bench.sent.length > 0) {
      for (const sent of bench.sent.splice(0)) {
        const { call, message } = sent;
        if (message.type !== "protocol") bench.step({ type: "replica-answer", call, reply: null });
        else if (!hasMajority) bench.step({ type: "acceptor-answer", call, reply: null });
        else {
          const others = bench.sent.splice(0, Infinity, sent);
          if (message.body.type === "prepare") bench.acceptorsPromise();
          else if (message.body.type === "accept") bench.acceptorsVote();
          else bench.acceptorsHaveNothing();
          bench.sent.push(...others);
        }
      }
    }
    const { wakeAt, alarmAt } = bench.step({ type: "wake" });
    const next = Math.min(wakeAt ?? Infinity, alarmAt ?? Infinity);
    if (next > end) return alarmAt;
    bench.now = next;
  }
}

const waiting = ({ store }: Bench): number =>
  store.jobs({ queue, which: "waiting", after: null, limit: 9 }).jobs.length;

test("[J8] a follower starts the job of a leader that has failed, once, and sleeps until the next time", () => {
  const { bench, alarmAt, due } = following();
  expect(alarmAt).toBe(due + limits.expiryFallbackMs);
  bench.now = due + limits.expiryFallbackMs;
  expect(runAlone(bench, due + 10_000, true)).toBe(due + 3_600_000);
  expect(waiting(bench)).toBe(1);
});

test("[J8] a time without a majority starts its job when the majority is back", () => {
  const { bench, due } = following();
  bench.now = due;
  bench.now = runAlone(bench, due + 60_000, false) ?? Infinity;
  expect(waiting(bench)).toBe(0);
  runAlone(bench, due + 90_000, true);
  expect(waiting(bench)).toBe(1);
});

test("a plain put and get read no timer", () => {
  const { bench } = following();
  const statements = vi.spyOn(bench.sql, "all");
  bench.ask(1, write);
  bench.ask(2, read);
  runAlone(bench, bench.now + 3000, true);
  expect([bench.answer(1)?.type, bench.answer(2)?.type]).toEqual(["outcome", "result"]);
  expect(statements.mock.calls.filter(([statement]) => statement.includes("job_order"))).toEqual([]);
});
