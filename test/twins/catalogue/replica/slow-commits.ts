/** Twins of the timeouts and waits that let the log work while commits are slow. */
import type { Twin } from "../../twin.ts";

const area = "slow-commits";
const check = "test/sim/slow/log.test.ts";
const acceptorGroup = "src/replica/consensus/acceptor-group.ts";

export const slowCommits: readonly Twin[] = [
  {
    name: "gives-a-prepare-the-time-of-one-commit",
    area,
    rule: "L46",
    wrong: "Each phase 1 times out just before its promises arrive, so no replica can lead.",
    file: acceptorGroup,
    find: 'body.type === "inquire" ? limits.log.callMs',
    replace: 'body.type !== "accept" ? limits.log.callMs',
    check,
    expected: /\[L46\] ballots of one takeover/,
  },
  {
    name: "gives-an-accept-the-time-of-one-commit",
    area,
    rule: "L46",
    wrong: "A leader that has just written its rows discards the votes for its next batch.",
    file: acceptorGroup,
    find: 'body.type === "inquire" ? limits.log.callMs',
    replace: 'body.type !== "prepare" ? limits.log.callMs',
    check,
    expected: /\[L46\] the longest put/,
  },
  {
    name: "takes-a-slow-majority-for-a-lost-one",
    area,
    rule: "L46",
    wrong: "Each leader sends its followers away before its first batch is chosen.",
    file: "src/replica/consensus/leadership.ts",
    find: "this.#batchEndedAt) > limits.log.writeCallMs",
    replace: "this.#batchEndedAt) > limits.log.stalledMs",
    check,
    expected: /\[L46\] ballots in two minutes/,
  },
  {
    name: "repeats-an-accept-only-after-its-timeout",
    area,
    rule: "L46",
    wrong: "One stalled call costs a write 4 s instead of 2 s.",
    file: "src/replica/consensus/in-flight.ts",
    find: "step.now + limits.log.callMs + pauseMs",
    replace: "step.now + limits.log.writeCallMs + pauseMs",
    check,
    expected: /\[L46\] the put with a stalled accept/,
  },
  {
    name: "never-repeats-a-prepare",
    area,
    rule: "L46",
    wrong: "One lost message delays a takeover by 4 s, so the waiting writes fail.",
    file: "src/replica/consensus/log.ts",
    find: "this.#askAgainAt = step.now + limits.log.prepareAgainMs;",
    replace: "this.#askAgainAt = step.now + 2 * limits.log.writeCallMs;",
    check,
    expected: /\[L46\] the put with a lost prepare/,
  },
  {
    name: "asks-about-an-open-slot-at-a-fixed-rate",
    area,
    rule: "L43",
    wrong: "A waiting read calls all acceptors every 50 ms, although they are only slow.",
    file: "src/replica/sync/missing-slots.ts",
    find: "stuckMs / 2",
    replace: "limits.log.openSlotWaitMs / 3",
    check,
    expected: /\[L43\] calls while the read waits/,
  },
];
