/** Twins of the retry of a run: work that is repeated, skipped or counted twice, and jobs that stay dead. */
import type { Twin } from "../../twin.ts";

const area = "repair";
const check = "test/property/repair.test.ts";
const file = "src/store/jobs/workflows/job-steps.ts";

export const repair: readonly Twin[] = [
  {
    name: "drops-a-late-result",
    area,
    rule: "J95",
    wrong: "A run keeps a late result only for a clean-up, so its retry repeats a job that is done.",
    file,
    find: "interrupted === null && !run.work.hasRulesOf080",
    replace: "interrupted === null",
    check,
    expected: /a job that is done runs again/,
  },
  {
    name: "accepts-any-step-after-a-clean-up",
    area,
    rule: "J104",
    wrong: "A retry from the failed step keeps a payment that the clean-up has refunded.",
    file: "src/store/jobs/workflows/runs.ts",
    find: "!isForced && keepsUndoneStep(run, from)",
    replace: "!isForced && from === null && keepsUndoneStep(run, from)",
    check: "test/property/sagas.test.ts",
    expected: /\[J104\]/,
  },
  {
    name: "counts-a-late-result-twice",
    area,
    rule: "J95",
    wrong: "A step counts a result that arrives after the retry, and counts it again on the way through its list.",
    file,
    find: "const isCountedLater = index >= parts;",
    replace: "const isCountedLater = false;",
    check,
    expected: /a step has wrong counts/,
  },
  {
    name: "keeps-a-late-result-of-a-restarted-step",
    area,
    rule: "J95",
    wrong: "A step that a retry has started from its beginning takes the result of a job from before that retry.",
    file,
    find: "if (before?.job !== job) return;",
    replace: "",
    check,
    expected: /a step has wrong (results|counts)/,
  },
  {
    name: "leaves-a-replaced-job-dead",
    area,
    rule: "J96",
    wrong: "A retry looks for a dead job only at the last position of each step.",
    file: "src/store/jobs/workflows/replaced-jobs.ts",
    find: "rest.failed > 0 && rest.parts > 0",
    replace: "false",
    check,
    expected: /a replaced job stays dead/,
  },
  {
    name: "names-a-failed-job-before-the-upgrade",
    area,
    rule: "L3",
    wrong: "A replica stores a step's failed job while another replica still has semantics 9.",
    file,
    find: "run.work.hasRulesOf080 ? { failedPart: { index, job } } : {}",
    replace: "{ failedPart: { index, job } }",
    check,
    expected: /\[L3\]/,
  },
];
