/** Builds the data of a step's jobs. */
import { utf8, utf8Length } from "../../support/bytes.ts";
import { keepDigits } from "../../support/json-numbers.ts";
import { limits } from "../../support/limits.ts";
import { isList, parseJson } from "../../support/json-shape.ts";
import { referenceTo } from "../jobs/storage/shared-texts.ts";
import { hasEach, inputName, pathOf, valueAt } from "./definition.ts";
import type { JobStep, Path, StepDefinition } from "./definition.ts";
import { errorsKey, inputKey, runId, sharedKey } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";

/** JSON text that may have references, and its size after they are replaced. */
export interface JobData {
  readonly text: string;
  readonly bytes: number;
}

/** @param variant `""` for the whole input or result. @returns the JSON text, or a reference to it. */
type Embed = (source: string, variant: string, json: string) => string;

const field = (name: string, json: string): string => `${JSON.stringify(name)}:${json}`;

/** The list from which the step's elements stem, also through other steps with `each`. */
function originOf(run: OpenRun, step: StepDefinition): Path | null {
  const path = pathOf(step);
  const source = run.definitions.find((one) => one.name === path?.[0] && hasEach(one));
  return source === undefined ? path : originOf(run, source);
}

/** A copy of the list in each of its jobs would grow with the square of its length. */
function withoutList({ work }: OpenRun, json: string, [, ...fields]: Path): string {
  const value = work.isCurrent ? keepDigits(parseJson(json), json) : parseJson(json);
  const list = valueAt(value, fields);
  return isList(list) ? JSON.stringify(value, (_, one: unknown) => (one === list ? null : one)) : json;
}

/** The fields that all jobs of the step share, without braces. */
export function sharedData(run: OpenRun, step: JobStep): JobData {
  const text = sharedFields(run, step, (_source, _variant, json) => json);
  const bytes = utf8Length(text);
  // Small data is part of the job's record, which has no references.
  if (!run.work.isCurrent || bytes <= limits.jobInlineBytes) return { text, bytes };
  return { text: sharedFields(run, step, (source, variant, json) => share(run, source, variant, json)), bytes };
}

/** J35: a result is copied once, because a retry replaces the original while its old jobs still exist. */
function share(run: OpenRun, source: string, variant: string, json: string): string {
  if (source === inputName && variant === "") return referenceTo(inputKey(run.name));
  const key = sharedKey(run.name, run.round(source), variant);
  if (json.length <= key.length) return json;
  if (run.text(key) === null) run.work.put(key, utf8(json));
  return referenceTo(key);
}

/** Results that do not fit are named under `omitted`. */
function sharedFields(run: OpenRun, step: JobStep, embed: Embed): string {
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
  let room = limits.joinedBytes - (step.each === null ? 0 : limits.chunkBytes);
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
  const failure = { step: run.record.failedStep, message: run.record.error };
  return [
    field("run", JSON.stringify(runId(run.name))),
    field("step", JSON.stringify(step.name)),
    field("input", copyOf(inputName)),
    field("results", `{${results.join()}}`),
    ...(errors.length === 0 ? [] : [field("errors", `{${errors.join()}}`)]),
    ...(omitted.length === 0 ? [] : [field("omitted", JSON.stringify(omitted))]),
    ...(step.onFailure === true ? [field("failure", JSON.stringify(failure))] : []),
  ].join();
}

/** @param shared from `sharedData`. @param elements JSON texts. */
export function jobData({ each }: JobStep, shared: JobData, index: number, elements: readonly string[]): JobData {
  const element = each?.chunk === null ? field("item", elements.join()) : field("items", `[${elements.join()}]`);
  const own = each === null ? "" : `,"index":${index},${element}`;
  return { text: `{${shared.text}${own}}`, bytes: shared.bytes + utf8Length(own) + 2 };
}
