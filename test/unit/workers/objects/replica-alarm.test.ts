/** When a replica sets its durable alarm, and when its clock counts as stale. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { ReplicaAlarm } from "../../../../workers/objects/replica/replica-alarm.ts";
import { StaleClock } from "../../../../workers/objects/replica/stale-clock.ts";

function alarmAt(at: number) {
  const platform = { ms: 0, set: [] as number[] };
  const alarm = new ReplicaAlarm({ now: () => platform.ms, setAlarm: (time) => void platform.set.push(time) });
  alarm.set(at);
  /** An event each second. */
  const eventsUntil = (ms: number): void => {
    for (; platform.ms < ms; alarm.replaceIfOverdue()) platform.ms += 1_000;
  };
  return { alarm, platform, eventsUntil };
}

it("sets only earlier alarms, until one has rung", () => {
  const { alarm, platform } = alarmAt(1_000);
  for (const at of [2_000, null, 500]) alarm.set(at);
  alarm.rang();
  alarm.set(3_000);
  expect(platform.set).toEqual([1_000, 500, 3_000]);
});

it("[E6] events replace an alarm that does not come, and in the end leave it a whole minute", () => {
  const { alarm, platform, eventsUntil } = alarmAt(0);
  eventsUntil(60_000);
  expect(alarm.problem).toBeNull();
  eventsUntil(200_000);
  expect(platform.set).toEqual([0, 6_000, 13_000, 27_000, 55_000, 111_000, 177_000]);
  expect(alarm.problem).toEqual({ kind: "lost", agoMs: 23_000 });
});

it("[E6] a failed alarm sets the next one, and is reported for a while", () => {
  const { alarm, platform } = alarmAt(0);
  alarm.failed();
  expect([platform.set, alarm.problem]).toEqual([[0, limits.store.alarmRetryMs], { kind: "failed", agoMs: 0 }]);
  platform.ms = limits.store.alarmWarningMs + 1;
  expect(alarm.problem).toBeNull();
});

it("[E6] an alarm that the platform could not set is set again", () => {
  const set: number[] = [];
  const setAlarm = (at: number, failed: () => void): void => {
    if (set.push(at) === 1) failed();
  };
  const alarm = new ReplicaAlarm({ now: () => 0, setAlarm });
  for (let step = 0; step < 3; step += 1) alarm.set(1_000);
  expect(set).toEqual([1_000, 1_000]);
});

it("[E6] an alarm that was overdue does not make later ones count as late", () => {
  const { alarm, platform, eventsUntil } = alarmAt(0);
  eventsUntil(10_000);
  alarm.rang();
  expect(alarm.last?.lateMs).toBe(10_000);
  alarm.set(100_000);
  platform.ms = 100_000;
  alarm.rang();
  expect(alarm.last?.lateMs).toBe(0);
});

it("[T5] a clock is stale if a timer is due and the sender's clock is further ahead than usual", () => {
  const clock = new StaleClock();
  const now = 1_000_000;
  expect([100, 101].map((ms) => clock.behindMs(now + ms, now, true))).toEqual([0, 101]);
  expect([clock.behindMs(undefined, now, true), clock.behindMs(now + 60_000, now, false)]).toEqual([0, 0]);
  expect([60_100, 60_101].map((ms) => clock.behindMs(now + ms, now, true))).toEqual([0, 101]);
  const later = now + limits.store.usualClockLeadMs + 1;
  expect([clock.behindMs(later, later, false), clock.behindMs(later + 101, later, true)]).toEqual([0, 101]);
});
