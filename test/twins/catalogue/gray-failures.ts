/** Twins of the waits for a replica that hangs. */
import type { Twin } from "../twin.ts";

const area = "gray-failures";
const check = "test/sim/gray-failures.test.ts";
const holders = "test/sim/gray/holders.test.ts";
const [forwarding, leadership] = ["src/replica/consensus/forwarding.ts", "src/replica/consensus/leadership.ts"];

export const grayFailures: readonly Twin[] = [
  {
    name: "repeats-the-wait-of-a-peer",
    area,
    rule: "L25",
    wrong: "A caller waits for the sum of the gateway's, the follower's and the relay's waits.",
    file: forwarding,
    find: "isDoubted && heard.region === region ? Math.min(heard.at, sentAt) : sentAt",
    replace: "sentAt",
    check,
    expected: /\[L25\] the longest put/,
  },
  {
    name: "counts-a-whole-pause-as-an-answer-time",
    area,
    rule: "L25",
    wrong: "After one leader has paused, callers wait 2 s for the next one.",
    file: "src/support/timing/patience.ts",
    find: "Math.min(tookMs, 1.5 * missedMs)",
    replace: "tookMs",
    check,
    expected: /\[L25\] the longest put/,
  },
  {
    name: "takes-over-on-its-own-opinion",
    area,
    rule: "L33",
    wrong: "One region that cannot reach the leader deposes it for all.",
    file: leadership,
    find: "if (hop === null && !this.#forwarding.isAlive(step, leader))",
    replace: "if (hop?.region !== leader)",
    check,
    expected: /\[L33\] ballots without a failure/,
  },
  {
    name: "waits-for-a-replica-without-signs-of-life",
    area,
    rule: "L32",
    wrong: "Watches, workers and waiters for locks stay at a replica that hangs.",
    file: "workers/replica-client/stages/answer-wait.ts",
    find: "if (!times.givesSignsOfLife) return latestAt;",
    replace: "return latestAt;",
    check,
    expected: /\[L32\] the wait in ms/,
  },
  {
    name: "gives-only-one-sign-of-life",
    area,
    rule: "L32",
    wrong: "An idle worker takes its replica for hung, and writes to the log again and again.",
    file: "workers/objects/signs-of-life.ts",
    find: "call.roundsLeft = rounds;",
    replace: "call.roundsLeft = Infinity;",
    check,
    expected: /\[L32\] slots of an idle worker/,
  },
  {
    name: "gives-up-a-short-lock-at-half-its-ttl",
    area,
    rule: "G15",
    wrong: "A healthy holder gives up its lock while the next leader takes over.",
    file: "src/client/locks/hold.ts",
    find: "ttlMs === 2_000 ? 0 : ",
    replace: "",
    check: holders,
    expected: /\[G15\] what the holder has lost/,
  },
  {
    name: "repeats-the-wait-of-a-read-for-the-write",
    area,
    rule: "G15",
    wrong: "The renewal of a lock waits for a hung leader twice: for its read, and for its write.",
    file: "workers/replica-client/stages/answer-wait.ts",
    find: "justLateAt(context, region) : late.#region",
    replace: "undefined : late.#region",
    check: holders,
    expected: /\[G15\] what the holder has lost/,
  },
];
