/** Builds the data of a step's jobs. */
import { limits } from "../../support/limits.ts";
import { isList, parseJson } from "../../support/json-shape.ts";
import { hasEach, inputName, pathOf, valueAt } from "./definition.ts";
import type { JobStep, Path, StepDefinition } from "./definition.ts";
import { errorsKey, runId } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";

const field = (name: string, json: string): string => `${JSON.stringify(name)}:${json}`;

/** The list from which the step's elements stem, also through other steps with `each`. */
function originOf(run: OpenRun, step: StepDefinition): Path | null {
  const path = pathOf(step);
  const source = run.definitions.find((one) => one.name === path?.[0] && hasEach(one));
  return source === undefined ? path : originOf(run, source);
}

/** A copy of the list in each of its jobs would grow with the square of its length. */
function withoutList(json: string, [, ...fields]: Path): string {
  const value = parseJson(json);
  const list = valueAt(value, fields);
  return isList(list) ? JSON.stringify(value, (_, one: unknown) => (one === list ? null : one)) : json;
}

/** The fields that all jobs of the step share, without braces. Results that do not fit are named under `omitted`. */
export function sharedData(run: OpenRun, step: JobStep): string {
  const origin = originOf(run, step);
  const copyOf = (source: string): string =>
    origin?.[0] === source ? withoutList(run.resultOf(source), origin) : run.resultOf(source);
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
    if (failed > 0) errors.push(field(earlier, run.text(errorsKey(run.name, earlier)) ?? "[]"));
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
export function jobData({ each }: JobStep, shared: string, index: number, elements: readonly string[]): string {
  if (each === null) return `{${shared}}`;
  const own = each.chunk === null ? field("item", elements.join()) : field("items", `[${elements.join()}]`);
  return `{${shared},"index":${index},${own}}`;
}
