/** Mutants of kept keys, of `undo` and of follow-up jobs: work that runs twice, is not undone, or is lost. */
import type { Mutant } from "../../mutant.ts";

const area = "kept keys";
const check = "test/sim/property/kept-keys.test.ts";
const simulated = "test/sim/jobs/kept-keys.slow.test.ts";

const forgetsKey = {
  area,
  rule: "J98",
  wrong: "A busy queue forgets the key with the job, so a repeated request pays twice.",
  file: "src/store/jobs/queues/work.ts",
  find: 'list === "done" ? endOfKeptKey(this, rank + keptMs) : null',
  replace: "null",
  expected: /\[J98\] a job's key/,
};

const dropsFollowUp = {
  area,
  rule: "J100",
  wrong: "A follow-up job whose key is taken leaves no trace.",
  file: "src/store/jobs/queues/follow-ups.ts",
  find: "added?.conflict === true",
  replace: "added === undefined",
  expected: /\[J100\] (only a|the) follow-up job/,
};

const undoesOnlyWholeSteps = {
  area,
  rule: "J109",
  wrong: "A step that has failed halfway keeps its reservations.",
  file: "src/store/jobs/workflows/readiness.ts",
  find: " && !hasDoneJob(run, step.undo)",
  replace: "",
  expected: /\[J109\] the undone steps/,
};

export const keptKeys: readonly Mutant[] = [
  { ...forgetsKey, name: "forgets-the-key-with-its-job", check },
  { ...forgetsKey, name: "forgets-the-key-with-its-job-in-a-cluster", check: simulated },
  { ...dropsFollowUp, name: "drops-a-follow-up-job", check },
  { ...dropsFollowUp, name: "drops-a-follow-up-job-in-a-cluster", check: simulated },
  { ...undoesOnlyWholeSteps, name: "undoes-only-whole-steps", check: "test/sim/property/undo.test.ts" },
  {
    name: "undoes-a-step-that-has-not-run",
    area,
    rule: "J109",
    wrong: "A step with `undo` runs after every failure, and refunds what was never charged.",
    file: "src/store/jobs/workflows/readiness.ts",
    find: "step.undo !== undefined && ",
    replace: "false && ",
    check: "test/sim/property/undo.test.ts",
    expected: /\[J109\] the undone steps/,
  },
  {
    name: "undoes-no-result-from-before-a-retry",
    area,
    rule: "J109",
    wrong: "A run that fails right after its retry overlooks the jobs that were done before.",
    file: "src/store/jobs/workflows/readiness.ts",
    find: "if (part === null) return false;",
    replace: "return false;",
    check: "test/sim/property/undo.test.ts",
    expected: /\[J109\] the undone steps/,
  },
  {
    name: "forgets-the-key-with-its-run",
    area,
    rule: "J98",
    wrong: "A busy workflow forgets the key with the run, so a repeated request ships twice.",
    file: "src/store/jobs/workflows/retention.ts",
    find: "if (until === null) return work.delete(key);",
    replace: "return work.delete(key);",
    check,
    expected: /\[J98\] a run's key/,
  },
  {
    name: "leaves-a-replaced-key-to-the-timer",
    area,
    rule: "J98",
    wrong: "A new job takes a kept key, and the timer of the kept key later frees it.",
    file: "src/store/jobs/queues/queues.ts",
    find: "if (isKept) freeKey(",
    replace: "if (false) freeKey(",
    check,
    expected: /\[J98\] a job's key/,
  },
  {
    name: "keeps-a-key-for-ever-after-a-snapshot",
    area,
    rule: "J98",
    wrong: "A replica that has loaded a snapshot or a backup has no timer for the kept keys.",
    file: "src/store/jobs/restore.ts",
    find: "if (kept !== null) listKeptKey(this.#order, key, kept.until);",
    replace: "",
    check,
    expected: /\[J98\] a (timer deletes|job's key)/,
  },
];
