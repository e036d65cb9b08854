/** Twins of handlers whose replica restarts. */
import type { Twin } from "../../twin.ts";

const inHandler = {
  area: "restarts",
  file: "src/client/jobs/pushed.ts",
  check: "test/unit/client/replica-gone.test.ts",
} as const;
const inReplica = {
  area: "restarts",
  file: "workers/objects/sent-attempts.ts",
  check: "test/unit/workers/features/jobs/handlers.test.ts",
} as const;

export const restarts: readonly Twin[] = [
  {
    ...inHandler,
    name: "drops-the-result-after-a-restart",
    rule: "J71",
    wrong: "A finished handler runs again because its replica has restarted.",
    file: "src/client/jobs/attempt.ts",
    find: "isFinished || ",
    replace: "",
    expected: /\[J71\] a handler that has run to its end/,
  },
  {
    ...inHandler,
    name: "takes-an-interrupted-handler-for-finished",
    rule: "J71",
    wrong: "A handler that has stopped for a restart ends its job.",
    file: "src/client/jobs/attempt.ts",
    find: "this.#mayHaveNoticed ||",
    replace: "",
    expected: /\[J71\] a handler that obeys its signal/,
  },
  {
    ...inHandler,
    name: "trusts-the-replica-with-the-result",
    rule: "J72",
    wrong: "A result is lost if the replica restarts before it has reported it.",
    find: "if (isUnconfirmed)",
    replace: "if (replica.gone?.aborted)",
    expected: /\[J72\] a handler reports only what/,
  },
  {
    ...inHandler,
    name: "starts-a-handler-without-the-note",
    rule: "J73",
    wrong: "A handler runs although the restarted replica will release its job.",
    find: "(await replica.begin?.()) !== false &&",
    replace: "",
    expected: /\[J73\] a handler does not start/,
  },
  {
    ...inReplica,
    file: "workers/features/jobs/push.ts",
    name: "confirms-a-report-before-the-log",
    rule: "J72",
    wrong: "A handler leaves before its result is in the log.",
    find: "return job.reported ?? false;",
    replace: "return true;",
    expected: /\[J72\] a replica confirms/,
  },
  {
    ...inReplica,
    name: "releases-a-job-whose-handler-runs",
    rule: "J73",
    wrong: "A restarted replica starts a job beside its running handler.",
    find: "[...sent, ...held,",
    replace: "[...held,",
    expected: /\[J73\] a restarted replica releases only/,
  },
  {
    ...inReplica,
    name: "releases-jobs-from-before-the-note",
    rule: "J73",
    wrong: "A replica that has lost its note takes running jobs for unsent.",
    find: "token > revision",
    replace: "token > 0",
    expected: /\[J73\] a restarted replica releases only/,
  },
];
