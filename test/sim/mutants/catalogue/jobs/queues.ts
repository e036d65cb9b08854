/** Mutants of queues: the order in a group, and the records of attempts. */
import type { Mutant } from "../../mutant.ts";

const area = "jobs";

export const queues: readonly Mutant[] = [
  {
    name: "lets-a-job-overtake-a-retry",
    area,
    rule: "J11",
    wrong: "The second job of a group runs while the first one waits for its retry.",
    file: "src/store/jobs/queues/groups.ts",
    find: "isOrdered(queue) && group.retry !== null ? 1 : group.running",
    replace: "group.running",
    check: "test/sim/property/jobs.test.ts",
    expected: /\[J1\] \[J2\] \[J3\] \[J4\]/,
  },
  {
    name: "makes-another-url-strict",
    area,
    rule: "J75",
    wrong:
      "A late response of serve makes a queue strict that has moved to a plain receiver, which then repeats its jobs.",
    file: "src/store/jobs/queues/queue-operations.ts",
    find: " || push.url !== url || ",
    replace: " || ",
    check: "test/sim/property/strict-queues.test.ts",
    expected: /\[J75\]/,
  },
  {
    name: "leaves-no-trace-of-a-released-attempt",
    area,
    rule: "J93",
    wrong: "A handler runs twice, and the job shows only the second run.",
    file: "src/store/jobs/queues/attempts.ts",
    find: 'isSpared ? record : withUncounted(work, record, "released")',
    replace: "record",
    check: "test/sim/property/jobs.test.ts",
    expected: /\[J93\]/,
  },
  {
    name: "times-out-an-attempt-that-has-not-begun",
    area,
    rule: "J94",
    wrong: "A job with one attempt is dead after its queue's timeout, although no handler has begun.",
    file: "src/store/jobs/queues/attempts.ts",
    find: " && !isSpared && ",
    replace: " && ",
    check: "test/sim/property/jobs.test.ts",
    expected: /\[J94\] a report after the timeout/,
  },
];
