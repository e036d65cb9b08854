/** Mutants of job queues: jobs that run twice, get lost or wait for ever. */
import type { Mutant } from "../../mutant.ts";

const area = "jobs";
const check = "test/sim/property/jobs.test.ts";
const expected = /\[J1\] \[J2\] \[J3\] \[J4\]/;

export const jobs: readonly Mutant[] = [
  {
    name: "takes-the-report-of-an-earlier-attempt",
    area,
    rule: "J1",
    wrong: "A worker that was silent for too long overwrites the result of the next one.",
    file: "src/store/jobs/queues/attempts.ts",
    find: 'if (record === null || record.token !== token) return "lost";',
    replace: 'if (record === null) return "lost";',
    check,
    expected,
  },
  {
    name: "forgets-the-jobs-of-a-dead-worker",
    area,
    rule: "J3",
    wrong: "The lease of a claim ends, and its jobs stay running for ever.",
    file: "src/store/jobs/queues/attempts.ts",
    find: "if (record !== null) failed(",
    replace: "if (record === undefined) failed(",
    check,
    expected,
  },
  {
    name: "loses-the-order-in-a-snapshot",
    area,
    rule: "J3",
    wrong: "A replica that loaded a snapshot finds no job that was waiting before.",
    file: "src/store/jobs/restore.ts",
    find: "this.add(key, utf8(value));",
    replace: "void utf8;",
    check,
    expected,
  },
  {
    name: "leaves-a-group-that-was-full-out-for-ever",
    area,
    rule: "J4",
    wrong: "A group that had reached its limit gets no turn when one of its jobs has ended.",
    file: "src/store/jobs/queues/attempts.ts",
    find: "work.addRunning(queue, after.group, -1); work.list(queue, after.group);",
    replace: "work.addRunning(queue, after.group, -1);",
    check,
    expected,
  },
  {
    name: "starts-a-delayed-job-early",
    area,
    rule: "J4",
    wrong: "Claims make all delayed jobs ready, also those whose time has not come.",
    file: "src/store/jobs/queues/queues.ts",
    find: "if (rank > work.now) break;",
    replace: "",
    check,
    expected,
  },
];
