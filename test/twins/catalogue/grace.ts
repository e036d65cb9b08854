/** Twins of the grace after an outage, of late and lost alarms, and of the clock that timers hold back. */
import type { Twin } from "../twin.ts";

const area = "grace and alarms";
const expiry = "src/replica/timers/expiry.ts";
const executor = "workers/objects/replica-executor.ts";
const episodes = "test/sim/platform/leases.test.ts";
const check = "platform simulation";

export const grace: readonly Twin[] = [
  {
    name: "ends-leases-that-could-not-be-renewed",
    area,
    rule: "E4",
    wrong: "An owner that renews in time loses its lease in an outage.",
    file: expiry,
    find: "this.#availability.couldRenew(lease)",
    replace: "lease.ttlMs > 0",
    check,
    expected: /\[E4\] .* lost its lease/,
  },
  {
    name: "gives-a-grace-after-each-late-alarm",
    area,
    rule: "E4",
    wrong: "A dead holder keeps its lock for as long as alarms are late.",
    file: "src/store/engine/leases/leases.ts",
    find: "renewedAt: now, graced: true });",
    replace: "renewedAt: now });\n    this.#nextCheckpoint.at = 0;",
    check,
    expected: /\[E4\] .* is alive after/,
  },
  {
    name: "rings-for-ever-without-a-lease",
    area,
    rule: "E6",
    wrong: "An idle namespace without leases pays for an alarm and a barrier every few seconds.",
    file: expiry,
    find: `this.#isInDoubt && this.#state === "quiet" && now < this.#askFrom`,
    replace: "this.#isInDoubt",
    check: episodes,
    expected: /\[E6\] the alarms end after the last lease/,
  },
  {
    name: "waits-for-the-alarm-while-it-serves-requests",
    area,
    rule: "E6",
    wrong: "A client that waits for a dead holder's lock also waits for a late alarm.",
    file: "src/replica/timers/background-tasks.ts",
    find: "Math.max(this.#awakeUntil, this.expiry.takeFrom)",
    replace: "this.expiry.takeFrom",
    check: episodes,
    expected: /\[E4\] .* with alarms \d+ ms late/,
  },
  {
    name: "waits-for-an-alarm-that-was-given-up",
    area,
    rule: "E6",
    wrong: "After six failed retries, leases end and schedules fire only while requests arrive.",
    file: executor,
    find: "this.durableAlarm.replaceIfOverdue();",
    replace: "",
    check: episodes,
    expected: /\[E6\] .* followed the lost alarms/,
  },
  {
    name: "stamps-by-a-clock-that-a-timer-holds-back",
    area,
    rule: "T5",
    wrong: "A renewal that arrives after a pause counts from before the pause.",
    file: executor,
    find: "platform.isTimerDue()",
    replace: "false",
    check,
    expected: /\[E2\] a renewal counts from/,
  },
  {
    name: "reports-an-age-by-a-clock-that-a-timer-holds-back",
    area,
    rule: "T5",
    wrong: "A local read that arrives after a pause seems as fresh as before the pause.",
    file: executor,
    find: "};\n    this.#withFreshClock(decoded.clock,",
    replace: '};\n    this.#withFreshClock(request.type === "read" ? undefined : decoded.clock,',
    check: episodes,
    expected: /\[R4\] a read/,
  },
];
