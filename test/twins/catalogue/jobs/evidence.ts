/** Twins of the records of attempts, and of the counters of queues. */
import type { Twin } from "../../twin.ts";

const area = "jobs";
const check = "test/unit/store/jobs/queues/evidence.test.ts";

export const evidence: readonly Twin[] = [
  {
    name: "never-deletes-a-stack",
    area,
    rule: "J60",
    wrong: "Each attempt of a job adds a stack, which stays after the job is deleted.",
    file: "src/store/jobs/storage/large-fields.ts",
    find: "if (stack !== undefined) keys.push(stackKey(queue, job, stack));",
    replace: "void stack;",
    check,
    expected: /\[J60\] take bounded room/,
  },
  {
    name: "resets-the-counters-of-an-empty-queue",
    area,
    rule: "J61",
    wrong: "The counters of a queue fall to 0 when its last running job is deleted.",
    file: "src/store/jobs/queues/forget-queue.ts",
    find: "pushAt, tendAt, throughput };",
    replace: "pushAt, tendAt, throughput: throughput && null };",
    check,
    expected: /\[J61\] stay when the deletion of running jobs/,
  },
  {
    name: "keeps-the-counters-of-an-unused-queue",
    area,
    rule: "J61",
    wrong: "Each queue name that a program has ever used keeps its counters.",
    file: "src/store/jobs/queues/tend.ts",
    find: 'return countIn(state, "all") > 0 ? Infinity',
    replace: 'return countIn(state, "all") >= 0 ? Infinity',
    check,
    expected: /\[J61\] of an empty queue are deleted/,
  },
  {
    name: "lets-0.3.0-open-an-upgraded-store",
    area,
    rule: "L15",
    wrong: "After a rollback, version 0.3.0 applies job commands by its own rules, so its rows differ.",
    file: "src/store/engine/meta/applied-semantics.ts",
    find: "recordFormat(this.#sql, due);",
    replace: "void recordFormat;",
    check,
    expected: /\[L15\] keep version 0.3.0 away/,
  },
];
