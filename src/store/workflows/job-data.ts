/** Builds the data of a step's jobs. Stored JSON texts are joined without being parsed. */
import { limits } from "../../support/limits.ts";
import { inputName } from "./definition.ts";
import type { JobStep } from "./definition.ts";
import { errorsKey, runId } from "./keys.ts";
import type { OpenRun } from "./open-run.ts";

const member = (name: string, json: string): string => `${JSON.stringify(name)}:${json}`;

/** The members that all jobs of the step share, without braces. Results that do not fit are named under `omitted`. */
export function sharedData(run: OpenRun, step: JobStep): string {
  const results: string[] = [];
  const errors: string[] = [];
  const omitted: string[] = [];
  let room = limits.joinedBytes - (step.each === null ? 0 : limits.chunkBytes);
  for (const earlier of step.after) {
    const { resultBytes, failed } = run.step(earlier);
    if (resultBytes === null || resultBytes > room) {
      omitted.push(earlier);
      continue;
    }
    room -= resultBytes;
    results.push(member(earlier, run.resultOf(earlier)));
    if (failed > 0) errors.push(member(earlier, run.text(errorsKey(run.name, earlier)) ?? "[]"));
  }
  return [
    member("run", JSON.stringify(runId(run.name))),
    member("step", JSON.stringify(step.name)),
    member("input", run.resultOf(inputName)),
    member("results", `{${results.join()}}`),
    ...(errors.length === 0 ? [] : [member("errors", `{${errors.join()}}`)]),
    ...(omitted.length === 0 ? [] : [member("omitted", JSON.stringify(omitted))]),
  ].join();
}

/** @param shared from `sharedData`. @param elements JSON texts. */
export function jobData({ each }: JobStep, shared: string, index: number, elements: readonly string[]): string {
  if (each === null) return `{${shared}}`;
  const own = each.chunk === null ? member("item", elements.join()) : member("items", `[${elements.join()}]`);
  return `{${shared},"index":${index},${own}}`;
}
