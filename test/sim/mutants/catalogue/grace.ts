/** Mutants of late and lost alarms, and of the clock that timers hold back. */
import type { Mutant } from "../mutant.ts";

const area = "grace and alarms";
const expiry = "src/replica/timers/expiry.ts";
const executor = "workers/objects/replica/replica-executor.ts";
const episodes = "test/sim/platform/leases.slow.test.ts";

export const grace: readonly Mutant[] = [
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
    name: "reports-an-age-by-a-clock-that-a-timer-holds-back",
    area,
    rule: "T5",
    wrong: "A local read that arrives after a pause seems as fresh as before the pause.",
    file: executor,
    find: "};\n    this.#withFreshClock(sentAt,",
    replace: '};\n    this.#withFreshClock(request.type === "read" ? undefined : sentAt,',
    check: episodes,
    expected: /\[R4\] a read/,
  },
];
