/**
 * Builds the data of a workflow step's jobs. Large inputs and results are stored once, and the data has references to
 * them. A retry that restarts a step from its beginning starts a new "round" of the step.
 */
import { utf8, utf8Length } from "../../../support/bytes.ts";
import { keepDigits } from "../../../support/json/json-numbers.ts";
import { limits } from "../../../support/limits.ts";
import { isList, parseJson } from "../../../support/json/json-shape.ts";
import { referenceTo } from "../storage/shared-texts.ts";
import { hasEach, inputName, pathOf, valueAt } from "./definition.ts";
import type { JobStep, ValuePath, StepDefinition } from "./definition.ts";
import { errorsKey, inputKey, runId, sharedKey } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";

/** JSON text that may have references, and its size after they are replaced by their texts. */
export interface JobData {
  readonly text: string;
  readonly bytes: number;
}

/** Returns `json`, or a reference to it. `variant` names the form of the source's value: `""` for the whole value. */
type Embed = (source: string, variant: string, json: string) => string;

interface Finished {
  readonly step: string;
  /** Null: the results are too many or too large. */
  readonly json: string | null;
}

const field = (name: string, json: string): string => `${JSON.stringify(name)}:${json}`;

/** The path of the list that the step's elements come from, followed back through other steps with `each`. */
function originOf(run: OpenRun, step: StepDefinition): ValuePath | null {
  const path = pathOf(step);
  const source = run.definitions.find((one) => one.name === path?.[0] && hasEach(one));
  return source === undefined ? path : originOf(run, source);
}

/** Replaces the iterated list by null. With a copy in every job, the data would grow with the square of its length. */
function withoutList(run: OpenRun, json: string, [, ...fields]: ValuePath): string {
  const value = roundsNumbersInOlderLog(run) ? parseJson(json) : keepDigits(parseJson(json), json);
  const list = valueAt(value, fields);
  return isList(list) ? JSON.stringify(value, (_, one: unknown) => (one === list ? null : one)) : json;
}

/** The fields that all jobs of the step share, without braces. */
export function sharedData(run: OpenRun, step: JobStep): JobData {
  const finished = step.onFailure === true ? finishedParts(run, roomOf(step)) : [];
  const text = sharedFields(run, step, finished, (_source, _variant, json) => json);
  const bytes = utf8Length(text);
  // Data of up to `jobInlineBytes` is stored inside the job's record, and references in a record are never resolved. So
  // small data contains the inputs and results themselves, instead of references to them.
  if (sharesNothingInOlderLog(run) || bytes <= limits.jobs.jobInlineBytes) return { text, bytes };
  const isCleanUp = step.onFailure === true && tracksInterruptions(run);
  // J40: a job whose writes were refused is rerun in the same round, so this step keeps its own copy of the result.
  const embed: Embed = (source, variant, json) =>
    isCleanUp && run.step(source).effectsRefused
      ? share(run, step.name, `refused/${source}/${variant}`, json)
      : share(run, source, variant, json);
  return { text: sharedFields(run, step, finished, embed), bytes };
}

/** The bytes that results may have in the data of one job. */
const roomOf = ({ each }: JobStep): number => limits.jobs.joinedBytes - (each === null ? 0 : limits.jobs.chunkBytes);

/** J40: the results so far of the steps that the run's failure interrupted. Stops reading after `room` bytes. */
function finishedParts(run: OpenRun, room: number): readonly Finished[] {
  if (!tracksInterruptions(run)) return [];
  const finished: Finished[] = [];
  let left = room;
  for (const { name: step } of run.definitions) {
    const { interrupted, parts } = run.step(step);
    if (interrupted === null || !mayHaveResults(run, step)) continue;
    const listed: string[] = [];
    let fits = parts <= limits.jobs.joinedParts;
    // The loop does not stop at `parts`, because after a retry a step can have jobs that it has not counted yet.
    for (let index = 0; fits; index += 1) {
      const part = run.part(step, index);
      if (part === null) break;
      const isDone = part.state === "done" && part.sameAs === null;
      const json = isDone ? `{"index":${index},"result":${part.result}}` : "";
      if (isDone) listed.push(json);
      left -= utf8Length(json);
      fits = left >= 0 && index < limits.jobs.joinedParts;
    }
    if (!fits || listed.length > 0) finished.push({ step, json: fits ? `[${listed.join()}]` : null });
  }
  return finished;
}

function mayHaveResults(run: OpenRun, step: string): boolean {
  const { parts, done } = run.step(step);
  if (parts === 0 || done > 0) return true;
  // J95: `done` lacks the results from before a retry that the step has not reached again.
  return looksForEarlierResults(run) && run.part(step, parts) !== null;
}

/** J35: refers to one shared copy of a result. It is a copy, as a retry may replace the result while old jobs exist. */
function share(run: OpenRun, source: string, variant: string, json: string): string {
  if (source === inputName && variant === "") return referenceTo(inputKey(run.name));
  const key = sharedKey(run.name, run.round(source), variant);
  if (json.length <= key.length) return json;
  if (run.text(key) === null) run.work.put(key, utf8(json));
  return referenceTo(key);
}

/** The text for `sharedData`. Results that do not fit are left out, and their steps are listed under `omitted`. */
function sharedFields(run: OpenRun, step: JobStep, finished: readonly Finished[], embed: Embed): string {
  const origin = originOf(run, step);
  const copyOf = (source: string): string => {
    const whole = run.resultOf(source);
    const json = origin?.[0] === source ? withoutList(run, whole, origin) : whole;
    if (json === whole) return embed(source, "", json);
    // Steps with the same list share one copy.
    return embed(
      source,
      String(run.definitions.findIndex((one) => pathOf(one)?.join(".") === origin?.join("."))),
      json,
    );
  };
  const results: string[] = [];
  const errors: string[] = [];
  const omitted: string[] = [];
  let room = roomOf(step);
  for (const earlier of step.after) {
    const { state, resultBytes, failed } = run.step(earlier);
    // J31: a step with `onFailure` also starts after steps that are not done.
    if (state !== "done") {
      results.push(field(earlier, "null"));
      continue;
    }
    if (resultBytes === null || resultBytes > room) {
      omitted.push(earlier);
      continue;
    }
    room -= resultBytes;
    results.push(field(earlier, copyOf(earlier)));
    if (failed > 0)
      errors.push(field(earlier, embed(earlier, "errors", run.text(errorsKey(run.name, earlier)) ?? "[]")));
  }
  const lists: string[] = [];
  const omittedLists: string[] = [];
  for (const { step: earlier, json } of finished) {
    if (json !== null && utf8Length(json) <= room) {
      room -= utf8Length(json);
      // The copy is stored under this step, because after a retry the earlier step may have more results in its round.
      lists.push(field(earlier, embed(step.name, `finished/${earlier}`, json)));
    } else omittedLists.push(earlier);
  }
  omitted.push(...omittedLists.filter((earlier) => !omitted.includes(earlier)));
  // J111: `omitted` does not say whether a step is missing from `results`, or from `finished`.
  const namesLists = step.onFailure === true && omitted.length > 0 && namesOmittedLists(run);
  const { failedStep, error, isCancelled } = run.record;
  const failure = { step: failedStep, message: error, ...(isCancelled && { cancelled: true }) };
  return [
    field("run", JSON.stringify(runId(run.name))),
    field("step", JSON.stringify(step.name)),
    field("input", copyOf(inputName)),
    field("results", `{${results.join()}}`),
    ...(errors.length === 0 ? [] : [field("errors", `{${errors.join()}}`)]),
    ...(omitted.length === 0 ? [] : [field("omitted", JSON.stringify(omitted))]),
    ...(namesLists ? [field("omittedFromFinished", JSON.stringify(omittedLists))] : []),
    ...(step.onFailure === true ? [field("failure", JSON.stringify(failure))] : []),
    ...(lists.length === 0 ? [] : [field("finished", `{${lists.join()}}`)]),
  ].join();
}

/** The data of one job: `shared` from `sharedData`, and the job's own `elements`, which are JSON texts. */
export function jobData({ each }: JobStep, shared: JobData, index: number, elements: readonly string[]): JobData {
  const element = each?.chunk === null ? field("item", elements.join()) : field("items", `[${elements.join()}]`);
  const own = each === null ? "" : `,"index":${index},${element}`;
  return { text: `{${shared.text}${own}}`, bytes: shared.bytes + utf8Length(own) + 2 };
}

// --- logs from before 0.16.0, which must replay as they did then ---

/** Before 0.3.0, long numbers were rounded in a value whose list was left out. */
const roundsNumbersInOlderLog = (run: OpenRun): boolean => !run.work.hasJobRows;

/** Before 0.3.0, each job had its own copy of the inputs and results, however large. */
const sharesNothingInOlderLog = (run: OpenRun): boolean => !run.work.hasJobRows;

/** Before 0.4.0, a clean-up got no results of the steps that the run's failure had interrupted. */
const tracksInterruptions = (run: OpenRun): boolean => run.work.hasRulesOf040;

/** Before 0.8.0, a step that had counted parts, but no done one, was taken to have no results. */
const looksForEarlierResults = (run: OpenRun): boolean => run.work.hasRulesOf080;

/** Before 0.16.0, the data of a clean-up had no `omittedFromFinished`. */
const namesOmittedLists = (run: OpenRun): boolean => run.work.hasRulesOf0160;
