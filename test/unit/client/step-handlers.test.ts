/** What the handler of a workflow's step gets for omitted results, and what its mistakes cost. */
import { inspect } from "node:util";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { RunningJob, StepData } from "../../../src/client/index.ts";
import { Queue } from "./scripted-queue.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const ofStep = { run: "w:7-0", step: "release", input: null, results: { charge: 1 }, omitted: ["reserve"] };
const ofCleanUp = { ...ofStep, omittedFromFinished: ["reserve"], failure: { step: "ship", message: "no" } };

async function reportOf(data: object, read: (data: StepData) => unknown): Promise<unknown> {
  const queue = new Queue();
  queue.more = { data };
  queue.work((job) => read(job.data as StepData), { onFailure: () => undefined });
  await vi.advanceTimersByTimeAsync(1);
  return queue.reported[0];
}

it.each<(data: StepData) => unknown>([
  ({ finished }) => finished?.["reserve"] ?? [],
  ({ finished }) => Object.values(finished ?? {}).flat(),
  ({ results }) => results["reserve"] ?? [],
  ({ errors }) => errors?.["reserve"] ?? [],
])("[J111] %s fails, and names the remedy", async (read) => {
  const failed = { message: expect.stringContaining('.parts("reserve")') as string, retry: true };
  expect(await reportOf(ofCleanUp, read)).toMatchObject({ failed });
});

it.each<[string, (data: StepData) => unknown, unknown]>([
  ["read the other results", ({ results, finished }) => [results["charge"], finished?.["charge"]], [1, null]],
  ["iterate the results, which skips the omitted step", ({ results }) => Object.values(results), [1]],
  [
    "read `omitted` after a structuredClone",
    (data) => [structuredClone(data.results), data.omitted],
    [{ charge: 1 }, ["reserve"]],
  ],
  ["copy the results", ({ results }) => ({ ...results, reserve: [] }), { charge: 1, reserve: [] }],
  ["assign the list", ({ results }) => Object.assign(results, { reserve: [2] }), { charge: 1, reserve: [2] }],
  ["write the data as JSON", (data) => JSON.parse(JSON.stringify(data)) as unknown, ofCleanUp],
  ["log the data", (data) => inspect(data).includes("omitted"), true],
])("[J111] a handler can still %s", async (_, read, done) => {
  expect(await reportOf(ofCleanUp, read)).toEqual({ id: "q:1-0", token: 7, done });
});

it.each([[[]], [undefined]])("[J111] a clean-up can iterate `finished` if %j is missing from it", async (missing) => {
  const data = { ...ofCleanUp, omittedFromFinished: missing };
  expect(await reportOf(data, ({ finished }) => Object.entries(finished ?? {}))).toMatchObject({ done: [] });
});

it.each([
  ["is refused an argument", async (job: RunningJob) => job.store.put("paid", "1", { ttl: "60" } as never)],
  ["does not return its snooze", (job: RunningJob) => void job.snooze(5)],
  ["returns a function", () => () => 1],
])("[J105] a step whose handler %s waits for an hour, and an ordinary job is dead", async (_, handler) => {
  const reports = [];
  for (const data of [ofStep, "mail"]) {
    const queue = Object.assign(new Queue(), { more: { data } });
    queue.work(handler, { onFailure: () => undefined });
    await vi.advanceTimersByTimeAsync(1);
    reports.push(...queue.reported);
  }
  expect(reports).toMatchObject([{ failed: { retry: true, after: 3600 } }, { failed: { retry: false } }]);
});

it("[J105] a step's TypeError is an ordinary failure, because a failed fetch is one too", async () => {
  const report = await reportOf(ofStep, () => Promise.reject(new TypeError("fetch failed")));
  expect(report).toMatchObject({ failed: { message: "fetch failed", retry: true } });
  expect(report).not.toHaveProperty("failed.after");
});

it("[J105] a step that returns an error which it has caught is done", async () => {
  expect(await reportOf(ofStep, () => new Error("the mail has bounced"))).toHaveProperty("done");
});

it("[J111] the JSON of a clean-up's data keeps the lists that fit", async () => {
  const data = { ...ofCleanUp, finished: { seats: [{ index: 0, result: 1 }] } };
  expect(await reportOf(data, (given) => JSON.stringify(given))).toMatchObject({ done: JSON.stringify(data) });
});

it("[J111] an ordinary step has no `finished`, and an ordinary job keeps its data", async () => {
  expect(await reportOf(ofStep, ({ finished }) => finished === undefined)).toMatchObject({ done: true });
  const odd = { ...ofStep, results: null };
  expect(await reportOf(odd, (data) => data)).toMatchObject({ done: odd });
});
