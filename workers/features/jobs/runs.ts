/** Reads a run of a workflow with its steps and their results, all at one revision, waits for its end, and lists runs. */
import { limits } from "../../../src/support/limits.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { JobsWanted } from "../../../src/store/jobs/listing.ts";
import { holderIn } from "../../../src/store/jobs/storage/kept-key.ts";
import { partsOf } from "../../../src/store/jobs/storage/keys.ts";
import { storedText } from "../../../src/store/jobs/storage/record.ts";
import { prefixRange } from "../../../src/store/shared/transaction.ts";
import { readSteps, type StepDefinition } from "../../../src/store/jobs/workflows/definition.ts";
import {
  inputKey,
  pinnedKey,
  resultKey,
  runKey,
  stepKey,
  uniqueRunKey,
} from "../../../src/store/jobs/workflows/keys.ts";
import type { RunName } from "../../../src/store/jobs/workflows/keys.ts";
import { runForm, stepForm, type RunRecord, type StepRecord } from "../../../src/store/jobs/workflows/record.ts";
import { isWaitOver, type RequestContext, type Wait } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { read } from "../../replica-client/reads.ts";
import { changesIn, readUntil } from "../../replica-client/watching/read-until.ts";
import { readJobRecords, type ReadAt } from "./job-records.ts";

export interface FoundStep {
  readonly definition: StepDefinition;
  readonly record: StepRecord;
}

export interface FoundRun extends ReadAt {
  readonly name: RunName;
  readonly record: RunRecord;
  /** JSON text. */
  readonly input: string;
  readonly steps: readonly FoundStep[];
}

export const noRun = (headers: ReadAt["headers"]): Problem =>
  new Problem("run-not-found", "the workflow has no such run, or has deleted it", { headers });

export async function runNamed(context: RequestContext, consistency: Consistency, name: RunName): Promise<FoundRun> {
  const keys = [runKey(name), pinnedKey(name), inputKey(name)];
  const { entries, revision, headers } = await readJobRecords(context, consistency, [
    ...keys,
    prefixRange(stepKey(name, "")),
  ]);
  const [stored, pinned, input] = keys.map((key) => entries.get(key)?.value);
  const record = stored === undefined ? null : runForm.read(stored);
  if (record?.deletedTo !== null || pinned === undefined || input === undefined) throw noRun(headers);
  const steps = readSteps(pinned).map((definition) => {
    const step = entries.get(stepKey(name, definition.name));
    return { definition, record: step === undefined ? stepForm.defaults : stepForm.read(step.value) };
  });
  return { name, record, input: storedText(input), steps, revision, headers };
}

export async function runEnded(context: RequestContext, first: FoundRun, wait: Wait): Promise<FoundRun> {
  const filter = changesIn([{ key: runKey(first.name), end: null }]);
  let run = first;
  while (run.record.state === "running" && !isWaitOver(context, wait)) {
    // Deleting a run produces no watch event, so the run is read again after each poll, even an empty one.
    const { revision } = await readUntil(context, filter, run.revision, { ...wait, maxReads: 1 });
    if (wait.signal?.aborted === true) break;
    run = await runNamed(context, { type: "session", atLeast: revision }, run.name);
  }
  return run;
}

/** Reads as many results of the steps as fit `claimedBytes`, as JSON texts. Later steps are preferred. */
export async function resultsOf(
  context: RequestContext,
  { name, revision }: FoundRun,
  steps: readonly FoundStep[],
): Promise<ReadonlyMap<FoundStep, string>> {
  const fitting: FoundStep[] = [];
  let room: number = limits.jobs.claimedBytes;
  for (const step of steps.toReversed()) {
    const { resultBytes } = step.record;
    if (resultBytes === null || resultBytes > room) continue;
    room -= resultBytes;
    fitting.push(step);
  }
  const results = new Map<FoundStep, string>();
  if (fitting.length === 0) return results;
  const { entries } = await readJobRecords(
    context,
    revision,
    fitting.map(({ definition }) => resultKey(name, definition.name)),
  );
  for (const step of fitting) {
    const entry = entries.get(resultKey(name, step.definition.name));
    if (entry !== undefined) results.set(step, storedText(entry.value));
  }
  return results;
}

export interface ListedRuns extends ReadAt {
  readonly runs: readonly { readonly run: string; readonly record: RunRecord }[];
  readonly next: string | null;
}

/** One page of a workflow's runs in one state. */
export async function listRuns(
  context: RequestContext,
  consistency: Consistency,
  wanted: JobsWanted,
): Promise<ListedRuns> {
  const { result, revision, headers } = await read(context, consistency, { type: "jobs", ...wanted }, "jobs");
  const runs = result.jobs.map(({ key, value }) => ({ run: partsOf(key)?.rest ?? "", record: runForm.read(value) }));
  return { runs, next: result.next, revision, headers };
}

/** The run that has this client-chosen `key`, as a list of at most one run. */
export async function runWithKey(
  context: RequestContext,
  consistency: Consistency,
  workflow: string,
  key: string,
): Promise<ListedRuns> {
  const { entries, ...at } = await readJobRecords(context, consistency, [uniqueRunKey(workflow, key)]);
  const [run] = [...entries.values()].map(({ value }) => holderIn(storedText(value)));
  if (run === undefined) return { runs: [], next: null, ...at };
  const found = await readJobRecords(context, at.revision, [runKey({ workflow, run })]);
  const runs = [...found.entries.values()].map(({ value }) => ({ run, record: runForm.read(value) }));
  return { runs, next: null, ...at };
}
