/** A workflow as clients write it: validates it, and converts between that form and the stored one. Pure. */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import { inOrder } from "../../../src/jobs/graph.ts";
import { inputName } from "../../../src/store/workflows/definition.ts";
import type { Each, Path, StepDefinition } from "../../../src/store/workflows/definition.ts";
import { invalid, wholeSchema } from "../../http/bodies/fields.ts";
import { suggestion } from "../../http/bodies/did-you-mean.ts";
import { about, named } from "../../http/bodies/schemas.ts";
import { attemptsSchema, nameSchema, recordSchema, shortText } from "./requests.ts";

const stepNameSchema = v.pipe(
  nameSchema,
  v.check((name) => !name.includes("."), "a step's name has no dot, which separates the members in `each`"),
  v.check((name) => name !== inputName, "input names the input of the run, and cannot be a step"),
);
const pathSchema = v.pipe(
  shortText("a path", limits.jobKeyBytes),
  v.regex(/^[^.]+(\.[^.]+)*$/, "must be input or a step, and then members, such as slice.parts"),
);
const secondsSchema = wholeSchema(1, limits.jobDelaySecondsMax);

export const stepSchema = named(
  "Step",
  v.strictObject({
    after: about("Steps that must be done first", v.optional(v.array(stepNameSchema), [])),
    queue: about("The step is a job of this queue", v.optional(nameSchema)),
    attempts: attemptsSchema,
    each: about(
      "One job for each element of a list, such as `input.files`. A number N stands for 0 to N - 1",
      v.optional(pathSchema),
    ),
    chunk: about("With `each`: the elements of one job", v.optional(wholeSchema(1, limits.chunkElements))),
    tolerate: about("With `each`: the jobs that may fail", v.optional(wholeSchema(0, limits.stepParts))),
    concurrency: about("With `each`: the jobs at the same time", v.optional(wholeSchema(1, limits.openParts))),
    key: about(
      "With `each`: elements with the same value of this field share a job",
      v.optional(shortText("a member's name", limits.jobKeyBytes)),
    ),
    event: about("The step waits for this event", v.optional(nameSchema)),
    within: about("With `event`: seconds until the step fails", v.optional(secondsSchema)),
    sleep: about("The step waits for so many seconds", v.optional(secondsSchema)),
    until: about("The step waits until the time at a path, such as `input.publishAt`", v.optional(pathSchema)),
  }),
);
type SentStep = v.InferOutput<typeof stepSchema>;

export const workflowSchema = v.strictObject({ steps: recordSchema(stepNameSchema, stepSchema) });

const kinds = ["queue", "event", "sleep", "until"] as const;

/** Fields that have a meaning only beside another one. */
const companions = [
  ["attempts", "queue"],
  ["each", "queue"],
  ["chunk", "each"],
  ["tolerate", "each"],
  ["concurrency", "each"],
  ["key", "each"],
  ["within", "event"],
] as const;

/** @returns the steps in their stored order. @throws {Problem} if no run of them could end. */
export function stepsIn(sent: Readonly<Record<string, SentStep>>): readonly StepDefinition[] {
  const names = Object.keys(sent);
  if (names.length === 0 || names.length > limits.workflowSteps) {
    throw invalid("steps", `a workflow has 1 to ${limits.workflowSteps} steps, not ${names.length}`);
  }
  const found = inOrder(Object.entries(sent).map(([name, step]) => stepIn(name, step)));
  switch (found.type) {
    case "ordered":
      return found.steps;
    case "cycle":
      throw invalid("steps", `these steps form a cycle: ${found.names.join(" needs ")}`);
    case "unknown":
      throw invalid(
        `steps.${found.step}`,
        `there is no step ${found.needs}${suggestion(found.needs, [...names, inputName])}`,
      );
  }
}

function stepIn(name: string, sent: SentStep): StepDefinition {
  const at = `steps.${name}`;
  const given = kinds.filter((kind) => sent[kind] !== undefined);
  if (given.length > 1) throw invalid(at, `${given.join(" and ")} exclude each other`);
  if (sent.key !== undefined && sent.chunk !== undefined) throw invalid(at, "key and chunk exclude each other");
  for (const [field, other] of companions) {
    if (sent[field] !== undefined && sent[other] === undefined)
      throw invalid(`${at}.${field}`, `needs the member ${other}`);
  }
  const { queue, attempts = 0, event, within, sleep, until } = sent;
  const named = { name, after: [...new Set(sent.after)] };
  if (queue !== undefined) return { ...named, type: "jobs", queue, attemptsMax: attempts, each: eachIn(sent) };
  if (event !== undefined)
    return { ...named, type: "event", event, withinMs: within === undefined ? null : within * 1000 };
  if (sleep !== undefined) return { ...named, type: "sleep", sleepMs: sleep * 1000 };
  if (until !== undefined) return { ...named, type: "until", path: pathIn(until) };
  throw invalid(at, `a step needs one of ${kinds.join(", ")}`);
}

const eachIn = ({ each, chunk, tolerate = 0, concurrency = limits.openParts, key }: SentStep): Each | null =>
  each === undefined ? null : { path: pathIn(each), chunk: chunk ?? null, tolerate, concurrency, key: key ?? null };

function pathIn(text: string): Path {
  const [source = "", ...fields] = text.split(".");
  return [source, ...fields];
}

/** The steps in a form that `stepsIn` takes again. JSON leaves out the fields that are undefined. */
export const stepsToJson = (steps: readonly StepDefinition[]): Readonly<Record<string, SentStep>> =>
  Object.fromEntries(steps.map((step) => [step.name, { ...kindToJson(step), after: [...step.after] }]));

function kindToJson(step: StepDefinition): Omit<SentStep, "after"> {
  switch (step.type) {
    case "jobs": {
      const job = { queue: step.queue, attempts: step.attemptsMax === 0 ? undefined : step.attemptsMax };
      if (step.each === null) return job;
      const { path, chunk, tolerate, concurrency, key } = step.each;
      return { ...job, each: path.join("."), chunk: chunk ?? undefined, tolerate, concurrency, key: key ?? undefined };
    }
    case "event":
      return { event: step.event, within: step.withinMs === null ? undefined : step.withinMs / 1000 };
    case "sleep":
      return { sleep: step.sleepMs / 1000 };
    case "until":
      return { until: step.path.join(".") };
  }
}
