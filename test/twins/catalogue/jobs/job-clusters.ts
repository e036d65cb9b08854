/** Twins for the simulation of jobs: mistakes of waiting claims, and mistakes of the store that whole clusters must notice. */
import type { Twin } from "../../twin.ts";
import { jobs } from "./jobs.ts";
import { queues } from "./queues.ts";
import { repair } from "./repair.ts";

const area = "jobs in clusters";
const check = "job simulation";

/** Reuses a twin of the property test, which the simulation must also catch. */
function inCluster(name: string): Twin {
  const twin = [...jobs, ...queues, ...repair].find((one) => one.name === name);
  if (twin === undefined) throw new Error(`no twin is called ${name}`);
  return { ...twin, name: `${name}-in-a-cluster`, area, check, expected: new RegExp(`\\[${twin.rule}\\]`) };
}

export const jobClusters: readonly Twin[] = [
  inCluster("takes-the-report-of-an-earlier-attempt"),
  {
    name: "lets-a-result-be-replaced",
    area,
    rule: "J2",
    wrong: "A report that was repeated, perhaps with other contents, changes the result.",
    file: "src/store/jobs/queues/attempts.ts",
    find: 'if (record.state !== "running") return isRepeated(record, update) ? "ok" : "lost";',
    replace:
      'if (record.state !== "running" && record.state !== "done") return isRepeated(record, update) ? "ok" : "lost";',
    check,
    expected: /\[J2\]/,
  },
  {
    name: "writes-again-with-a-repeated-result",
    area,
    rule: "J2",
    wrong: "A worker repeats its report, and the writes that came with it are applied twice.",
    file: "src/store/jobs/operations.ts",
    find: "only !== undefined && isValid(work, only);",
    replace: "only !== undefined; void isValid;",
    check,
    expected: /\[J2\]/,
  },
  inCluster("forgets-the-jobs-of-a-dead-worker"),
  inCluster("starts-a-delayed-job-early"),
  inCluster("lets-a-job-overtake-a-retry"),
  inCluster("drops-a-late-result"),
  {
    name: "takes-a-failed-attempt-for-a-failed-part",
    area,
    rule: "J5",
    wrong: "A part counts as ended while its job waits for another attempt.",
    file: "src/store/jobs/queues/work.ts",
    find: 'after.part !== null && after.state !== "waiting" &&',
    replace: "after.part !== null && before !== null &&",
    check,
    expected: /\[(J5|J31)\]/,
  },
  {
    name: "follows-the-newest-workflow",
    area,
    rule: "J6",
    wrong: "A deployment changes the steps of runs that have started.",
    file: "src/store/jobs/workflows/open-run.ts",
    find: "this.work.read(pinnedKey(this.name), readSteps)",
    replace: 'this.work.read(("jw" + this.name.workflow) as ByteString, readSteps)',
    check,
    expected: /\[J6\]/,
  },
  {
    name: "hides-a-lost-worker-from-its-run",
    area,
    rule: "J7",
    wrong: "A run waits for ever for a job that died with its last worker.",
    file: "src/store/jobs/operations.ts",
    find: "leaseEnded(work, lease); this.#finish(work);",
    replace: "leaseEnded(work, lease); work.finish();",
    check,
    expected: /\[(J7|J31)\]/,
  },
  {
    name: "fires-an-outdated-plan",
    area,
    rule: "J8",
    wrong: "Two replicas propose the same planned time, and both start a job.",
    file: "src/store/jobs/schedules/schedules.ts",
    find: 'if (command.seen !== entry?.modRevision) return result("unchanged");',
    replace: "",
    check,
    expected: /\[J8\]/,
  },
  {
    name: "drops-a-due-time-when-a-schedule-is-set",
    area,
    rule: "J8",
    wrong: "A deployment that sets its schedules loses the time that was just due.",
    file: "src/store/jobs/schedules/schedules.ts",
    find: "before?.cron === cron && before.zone === zone",
    replace: "false",
    check,
    expected: /\[J8\]/,
  },
  {
    name: "catches-up-after-a-pause",
    area,
    rule: "J34",
    wrong: "A schedule starts the times of its pause when it is resumed.",
    file: "src/store/jobs/schedules/schedules.ts",
    find: "settledTo: reached, ",
    replace: "",
    check,
    expected: /\[J34\]/,
  },
  {
    name: "lets-other-steps-run-during-a-failure",
    area,
    rule: "J31",
    wrong: "Jobs of a failed run go on beside its cleanup.",
    file: "src/store/jobs/workflows/progress.ts",
    find: "stopStep(run, step); run.change({ error, failedStep });",
    replace: "void step; run.change({ error, failedStep });",
    check,
    expected: /\[J31\]/,
  },
  {
    name: "guards-with-the-state-alone",
    area,
    rule: "J1",
    wrong: "A worker that was paused writes while the next attempt runs.",
    file: "src/store/jobs/operations.ts",
    find: '"running" && record.token === token',
    replace: '"running"',
    check,
    expected: /\[J1\] .* wrote at revision/,
  },
  {
    name: "asks-a-stale-replica-for-ready-jobs",
    area,
    rule: "J4",
    wrong: "A claim returns no job because its replica has not applied the job yet.",
    file: "workers/features/jobs/claims.ts",
    find: '{ type: "linearizable" }',
    replace: '{ type: "local", maxAgeMs: null }',
    check,
    expected: /\[J4\] .* got no job/,
  },
  {
    name: "writes-the-claims-of-idle-workers",
    area,
    rule: "bounds",
    wrong: "Workers on an empty queue make the log grow.",
    file: "workers/features/jobs/claims.ts",
    find: "?? 0) <= context.now()",
    replace: "?? 0) < 0",
    check,
    expected: /\[bounds\] idle workers/,
  },
];
