/** Mutants of sagas: an order that is shipped and refunded, or a customer who stays charged. The bank's model catches them. */
import type { Edit, Mutant } from "../../mutant.ts";

const ofBank = { area: "sagas", check: "test/sim/bank/bank.slow.test.ts" } as const;
const steering = "src/store/jobs/workflows/steering.ts";
const definitions = "workers/features/jobs/routes/workflow-json.ts";

const trustsMissingResults: Edit = {
  file: "src/store/jobs/workflows/readiness.ts",
  find: "if (runsInDoubt(run, step)) return !hasSource(run, step) || isRuledOut(run, step);",
  replace: "",
};

export const sagas: readonly Mutant[] = [
  {
    ...ofBank,
    name: "stops-a-clean-up-at-a-refused-item",
    rule: "J31",
    wrong: "A clean-up with `each` cancels its other jobs when one is dead, as an ordinary step does.",
    file: "src/store/jobs/workflows/job-steps.ts",
    find: "if (triesAll(run, step)) return continueCleanUp(run, step);",
    replace: "",
    expected: /\[bank\] .* keeps its item .* reserved/,
  },
  {
    ...ofBank,
    name: "waits-only-if-the-library-refuses",
    rule: "J105",
    wrong: "A step whose option only Synod refuses uses up its attempts at once, so its order is refunded.",
    file: "src/client/jobs/outcome.ts",
    find: "invalidCallCodes.has(error.code)",
    replace: 'error.code === "invalid-argument"',
    expected: /\[bank\] .* was refunded for a wrong option/,
  },
  {
    ...ofBank,
    name: "retries-after-a-refund",
    rule: "J104",
    wrong: "A retry is refused only if a step has reported its work, so the advice of the log ships a refunded order.",
    file: steering,
    find: "hasCleanUpBegun(run) || hasFailedAfterCancel(run)",
    replace: "keepsUndoneStep(run, from) || hasFailedAfterCancel(run)",
    expected: /\[bank\] .* is shipped and not paid/,
  },
  {
    ...ofBank,
    name: "undoes-only-reported-work",
    rule: "J99",
    wrong: "A new definition may have `undo`, which skips the refund of a charge whose response was lost.",
    file: definitions,
    find: "if (sent.undo !== undefined) {",
    replace: "if (false) {",
    also: [
      {
        file: definitions,
        find: "...(condition === null ? {} : { condition }),",
        replace:
          "...(condition === null ? {} : { condition }), ...(sent.undo === undefined ? {} : { undo: sent.undo }),",
      },
    ],
    expected: /\[bank\] .* stays charged/,
  },
  {
    ...ofBank,
    name: "cleans-up-only-after-a-success",
    rule: "J99",
    wrong: 'A clean-up may have `if: "charge"`, and is skipped if the charge has failed after it took effect.',
    file: definitions,
    find: "if (asksIfDone && condition.path[0] === name)",
    replace: "if (false)",
    also: [
      { ...trustsMissingResults, replace: "if (step.condition?.path.length === 2) return isRuledOut(run, step);" },
    ],
    expected: /\[bank\] .* stays charged/,
  },
  {
    ...ofBank,
    ...trustsMissingResults,
    name: "reads-a-field-of-a-failed-step",
    rule: "J99",
    wrong: 'A clean-up with `if: "charge.status"` takes the missing result of a failed charge for false.',
    expected: /\[bank\] .* stays charged/,
  },
  {
    ...ofBank,
    name: "continues-a-cancelled-run-from-its-refund",
    rule: "J31",
    wrong: "A retry from the clean-up of a cancelled run continues the other steps.",
    file: steering,
    find: 'return state === "done" ? "wrong-state" : resumeCleanUp(run, first);',
    replace: `{
      const error = state === "done" ? null : (run.record.error ?? failureOf(run));
      if (error !== null) return repeatCleanUp(run, first, error);
    }`,
    expected: /\[bank\] .* was cancelled, and is shipped/,
  },
  {
    ...ofBank,
    name: "takes-a-closed-request-for-a-stopped-handler",
    rule: "J110",
    wrong: "A replica reports a pushed step as soon as its request has ended, so the refund overtakes the charge.",
    file: "workers/objects/replica/jobs/attempt-runner.ts",
    find: "if (!delivery.isAnswered)",
    replace: "if (false)",
    expected: /pushed steps.*\[bank\] .* (stays charged|is shipped)/,
  },
  {
    ...ofBank,
    name: "cancels-without-the-clean-up",
    rule: "J107",
    wrong: "A run that was cancelled without its clean-up cannot start it later.",
    file: steering,
    find: 'run.record.lostKey ? "conflict" : resumeCleanUp(run, null)',
    replace: '"unchanged"',
    expected: /\[bank\] .* (stays charged|is shipped|keeps its item)/,
  },
  {
    ...ofBank,
    name: "frees-the-key-of-a-refunded-order",
    rule: "J33",
    wrong: "A run that has cleaned up after a cancel frees its key, so a repeated request ships the refunded order.",
    file: "src/store/jobs/workflows/retention.ts",
    find: " && !isCleanedUp(run)",
    replace: "",
    expected: /\[bank\] .* is (not )?shipped/,
  },
];
