/** Mutants of the checks of tokens and the other reads that share barriers. */
import type { Mutant } from "../../mutant.ts";

const area = "shared-barriers";
const revocations = "test/sim/gray/revocations.test.ts";
const recentReads = "test/sim/gray/recent-reads.test.ts";
const readers = "src/replica/reads/readers.ts";

export const sharedBarriers: readonly Mutant[] = [
  {
    name: "measures-an-age-by-one-clock",
    area,
    rule: "R18",
    wrong: "A replica whose clock stands still accepts a revoked token for ever.",
    file: "workers/objects/replica/replica-executor.ts",
    find: "mayWait, lateAt, sentAt })",
    replace: "mayWait, lateAt })",
    check: revocations,
    expected: /\[Z11\] answers 10 s after the revocation/,
  },
  {
    name: "serves-every-read-that-follows-a-barrier",
    area,
    rule: "R19",
    wrong: "After a slow barrier, a read gets a state that is older than its `max-age`.",
    file: readers,
    find: "reader.joinedLate === true &&",
    replace: "false &&",
    check: recentReads,
    expected: /\[R19\] states that are too old/,
  },
  {
    name: "follows-a-slow-barrier",
    area,
    rule: "R19",
    wrong: "While barriers are slow, reads wait for two of them.",
    file: readers,
    find: "if (this.#wasSlow) return false;",
    replace: "",
    check: recentReads,
    expected: /\[R19\] the longest wait/,
  },
];
