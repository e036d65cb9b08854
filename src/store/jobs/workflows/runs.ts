/** Applies the commands of workflow runs: define, start, event, cancel, retry and wake. Deterministic (SPEC L3). */
import { assert } from "../../../support/assert.ts";
import { utf8 } from "../../../support/bytes.ts";
import { sameJson } from "../../../support/json/json-equal.ts";
import { wholeNamespace } from "../storage/order.ts";
import { storedText } from "../storage/record.ts";
import { readKeptKey, type KeptKey } from "../storage/kept-key.ts";
import { digestOf, freeKey } from "../queues/kept-keys.ts";
import type { JobWork } from "../queues/work.ts";
import type { NewRun, RunResult, RunCommand, RunVerdict } from "./commands.ts";
import { inputName, needsOf, readWorkflow, type StepDefinition } from "./definition.ts";
import { eventKey, inputKey, pinnedKey, uniqueRunKey, workflowKey } from "./keys.ts";
import { OpenRun } from "./open-run.ts";
import { advance, deadlineError, endRun, stepError } from "./progress.ts";
import { isKeptByRetry, runForm, stepForm, type RunRecord } from "./record.ts";
import { noteReplacedJobs } from "./replaced-jobs.ts";
import { deleteSome, isKeyFree } from "./retention.ts";
import { queueBeyond } from "./queue-scope.ts";
import { runsToFollow } from "./stopping.ts";
import { keepsUndoneStep } from "./undone-steps.ts";
import { isTooLate } from "./waiting-steps.ts";

const nothing: RunResult = { type: "run", found: null };

const result = (run: OpenRun, verdict: RunVerdict): RunResult => ({
  type: "run",
  found: { run: run.name.run, state: run.record.state, verdict },
});

export function applyToRun(work: JobWork, command: RunCommand): RunResult | "queue-full" {
  if (command.type === "define" || command.type === "defineWithOtherwise" || command.type === "defineWithUndo")
    return define(work, command.workflow, command.text);
  if (command.type === "start") return startRun(work, command);
  if (command.type === "wake") return wake(work);
  const run = OpenRun.find(work, command);
  if (run === null || run.record.deletedTo !== null) return nothing;
  switch (command.type) {
    case "event":
      return result(run, receive(run, command.event, command.data));
    case "cancel":
      return result(run, cancelRun(run));
    case "retry":
      if ((command.ifEndedAt ?? run.record.endedAt) !== run.record.endedAt) return result(run, "outdated");
      return result(run, retry(run, command.from, command.force === true));
  }
}

function define(work: JobWork, workflow: string, text: string): RunResult {
  const stored = work.stored(workflowKey(workflow));
  const isNew = stored === null || storedText(stored.value) !== text;
  if (isNew) work.put(workflowKey(workflow), utf8(text));
  return { ...nothing, defined: { version: (stored?.version ?? 0) + Number(isNew), isNew } };
}

/**
 * @param previous a run that the new one replaces. It is cancelled if the new one starts.
 * @returns "queue-full" if a queue of the workflow is full. That stops only new runs: started ones still add jobs.
 */
export function startRun(work: JobWork, wanted: NewRun, previous: OpenRun | null = null): RunResult | "queue-full" {
  const { workflow, input, key, group, priority } = wanted;
  const named = key === null ? null : work.read(uniqueRunKey(workflow, key), storedText);
  const kept = named === null ? null : readKeptKey(named);
  if (kept !== null && kept.until > work.now) return resultOfKept(work, kept, wanted);
  const known = named === null || kept !== null ? null : OpenRun.find(work, { workflow, run: named });
  if (known !== null && !isKeyFree(known)) return result(known, isSame(known, wanted) ? "unchanged" : "conflict");
  const stored = work.stored(workflowKey(workflow));
  if (stored === null) return nothing;
  const { steps, deadlineMs } = readWorkflow(stored.value);
  const forbidden = queueBeyond(wanted.queues, steps);
  if (forbidden !== null) return { ...nothing, forbidden };
  if (steps.some((step) => step.type === "jobs" && work.roomIn(step.queue) < 1)) return "queue-full";
  if (key !== null && kept !== null) freeKey(work, uniqueRunKey(workflow, key), kept.until);
  known?.change({ key: null, lostKey: work.hasRulesOf040 });
  if (previous !== null) cancelRun(previous);
  const follows = runsToFollow(work, [known ?? [], previous ?? []].flat());
  const deadline = deadlineIn(work, wanted.deadlineMs ?? deadlineMs);
  const name = { workflow, run: work.nextName() };
  const record = { ...runForm.defaults, version: stored.version, key, group, priority, deadline, createdAt: work.now };
  const run = OpenRun.create(work, name, { ...record, follows });
  work.put(pinnedKey(name), stored.value);
  work.put(inputKey(name), utf8(input));
  if (key !== null) work.put(uniqueRunKey(workflow, key), utf8(name.run));
  advance(run);
  return result(run, "changed");
}

const deadlineIn = ({ now }: JobWork, ms: number | null): RunRecord["deadline"] =>
  ms === null ? null : { ms, at: now + ms };

const isSameText = ({ hasJobRows, comparable }: JobWork, a: string, b: string): boolean =>
  hasJobRows ? sameJson(a, b, comparable) : a === b;

function isSame(run: OpenRun, { input, group, priority, deadlineMs }: NewRun): boolean {
  if (run.record.group !== group || run.record.priority !== priority) return false;
  if (deadlineMs !== undefined && deadlineMs !== run.record.deadline?.ms) return false;
  return isSameText(run.work, run.resultOf(inputName), input);
}

/** J98: the result of a start whose key belongs to a deleted run. It compares what `isSame` does. */
function resultOfKept(work: JobWork, { name, digest, limit }: KeptKey, wanted: NewRun): RunResult {
  const isRepeated = (wanted.deadlineMs ?? limit) === limit && digestOf(work, wanted.input, wanted) === digest;
  return { type: "run", found: { run: name, state: "done", verdict: isRepeated ? "unchanged" : "conflict" } };
}

/** Delivers an event to the run. The event is stored, so it may arrive before its step waits for it. */
function receive(run: OpenRun, event: string, data: string): RunVerdict {
  if (!run.definitions.some((step) => step.type === "event" && step.event === event)) return "unknown";
  const known = run.text(eventKey(run.name, event));
  if (known !== null) return isSameText(run.work, known, data) ? "unchanged" : "conflict";
  if (run.record.state !== "running" || isTooLate(run, event)) return "wrong-state";
  run.work.put(eventKey(run.name, event), utf8(data));
  advance(run);
  return "changed";
}

export function cancelRun(run: OpenRun): RunVerdict {
  if (run.record.state !== "running") return "unchanged";
  endRun(run, "cancelled", null);
  return "changed";
}

function retry(run: OpenRun, from: string | null, isForced: boolean): RunVerdict {
  const first = run.definitions.find(({ name }) => name === from);
  if (from !== null && first === undefined) return "unknown";
  if (run.record.state === "running" || (run.record.state === "done" && from === null)) return "wrong-state";
  if (run.record.lostKey) return "conflict";
  if (run.work.hasRulesOf040 && first?.onFailure === true && run.record.state !== "done") {
    const error = run.record.error ?? errorBeforeCancel(run);
    // A run that was cancelled before any failure has no `onFailure` steps to repeat, and gets an ordinary retry.
    if (error !== null) return repeatCleanUp(run, first, error);
  }
  if (run.work.hasRulesOf0150 && !isForced && keepsUndoneStep(run, from)) return "wrong-state";
  // J31: the steps with `onFailure` are reset, too, so that the next failure runs them again.
  resetSteps(run, run.definitions, (step) => step === first || step.onFailure === true);
  const deadline = deadlineIn(run.work, run.record.deadline?.ms ?? null);
  run.change({ state: "running", endedAt: 0, error: null, failedStep: null, deadline });
  advance(run);
  return "changed";
}

/** J31: reruns the `onFailure` step `first` and its dependents, with the same error. Other steps stay as they are. */
function repeatCleanUp(run: OpenRun, first: StepDefinition, error: string): RunVerdict {
  const cleanUp = run.definitions.filter((step) => step.onFailure === true);
  resetSteps(run, cleanUp, (step) => step === first);
  run.change({ state: "running", endedAt: 0, error });
  advance(run);
  return "changed";
}

/** Reconstructs the error of a run that was cancelled after a failure, which cleared it. Null: it had not failed. */
function errorBeforeCancel(run: OpenRun): string | null {
  const { failedStep, deadline } = run.record;
  if (failedStep !== null) return stepError(run, failedStep);
  const hasFailed = run.definitions.some(({ name, onFailure }) =>
    onFailure === true ? run.step(name).state !== "pending" : run.step(name).interrupted !== null,
  );
  return hasFailed && deadline !== null ? deadlineError(deadline.ms) : null;
}

/**
 * Prepares a retry. The chosen steps and their dependents start from their beginning. Other unfinished steps go through
 * their lists again, and keep the results of the jobs that are done.
 */
function resetSteps(run: OpenRun, steps: readonly StepDefinition[], isChosen: (step: StepDefinition) => boolean): void {
  const restarted = new Set<string>();
  for (const step of steps) {
    const before = run.step(step.name);
    const { round } = before;
    if (isChosen(step) || needsOf(step).some((one) => restarted.has(one))) {
      restarted.add(step.name);
      resetStep(run, step, round + 1);
      // The old event is deleted, because it referred to results that the retry replaces.
      if (step.type === "event") run.work.delete(eventKey(run.name, step.event));
    } else if (isKeptByRetry(before)) run.changeStep(step.name, { interrupted: null });
    else resetStep(run, step, round);
  }
}

function resetStep(run: OpenRun, step: StepDefinition, round: number): void {
  noteReplacedJobs(run, step);
  // L3: a restored backup can have `failedPart` below semantics 10, and these semantics leave it as it is.
  const failedPart = run.work.hasRulesOf080 ? null : run.step(step.name).failedPart;
  run.changeStep(step.name, { ...stepForm.defaults, round, failedPart });
}

function wake(work: JobWork): RunResult {
  while (!work.isSpent) {
    const timer = work.order.first(wholeNamespace, "runTimers");
    if (timer === null || timer.rank > work.now) break;
    const run = OpenRun.withId(work, timer.name);
    assert(run !== null, "J7 a timer belongs to a run");
    if (run.record.deletedTo === null) advance(run);
    else deleteSome(run);
  }
  return nothing;
}
