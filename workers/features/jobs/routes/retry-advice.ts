/** Says why the store has refused the retry of a run, and what to do instead (SPEC J104). Pure. */
import { isCleanUp } from "../../../../src/store/jobs/workflows/definition.ts";
import type { RunState } from "../../../../src/store/jobs/workflows/record.ts";
import type { FoundRun } from "../runs.ts";

/** @param state at the refusal. @param run as it was read afterwards. */
export function retryAdvice(state: RunState, { record, steps }: FoundRun, from: string | null): string {
  if (state === "running" || record.state === "running") return "wait for its end";
  if (state === "done") {
    return from === null
      ? "name the step to repeat in `from`"
      : `it has not failed, so its clean-up ${from} cannot run. To undo its work, start a workflow that does so`;
  }

  // A clean-up is still pending if a cancel has stopped the run before its turn.
  const unfinished = steps.find((step) => isCleanUp(step.definition) && step.record.state !== "done");
  if (unfinished !== undefined) {
    const { name } = unfinished.definition;
    return `its clean-up ${name} has not succeeded. Repeat it with from: "${name}", which is \`--from ${name}\` in the command`;
  }
  return (
    "its clean-up has begun, and a retry would rely on work that was undone. Start a new run with a new key, such as " +
    "a new order number. Only if the clean-up has undone nothing, as when it sends an alert, pass `force`"
  );
}
