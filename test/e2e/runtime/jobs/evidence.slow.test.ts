/** The attempts of a job and the counters of a queue, through the real objects. */
import { expect, it } from "vitest";
import type { ClaimJson, JobJson, QueueJson } from "../../../../src/client/json-types.ts";
import { limits } from "../../../../src/support/limits.ts";
import { failureMediaType } from "../../../../src/wire/job-outcome.ts";
import { reportOf } from "../../../../workers/features/jobs/push.ts";
import { freshNamespace, get, jsonIn, postJson, send } from "../../../runtime/api.ts";

const read = async <Json>(path: string): Promise<Json> => (await jsonIn(await get(path))) as Json;
const time = expect.any(Number) as number;

/** Runs one attempt at the next job of the queue `q`. Without a report, the attempt goes on. */
async function attempt(ns: string, worker: string, report?: object, more: object = {}): Promise<string> {
  const claim = await postJson(`${ns}/queues/q/claims`, { worker });
  const { id = "", token } = (await claim.json<ClaimJson>()).jobs[0] ?? {};
  if (report === undefined) return id;
  const reported = await postJson(`${ns}/attempts`, { attempts: [{ id, token, ...report }], ...more });
  expect(await jsonIn(reported)).toMatchObject({ results: [{ status: 200 }] });
  return id;
}

it("[J60] a job shows its attempts in order, and only its own route shows them", async () => {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, { key: "k" });
  const long = `first line\n${"\ud83d".repeat(100_000)}\nlast line`;
  await attempt(ns, "a", { failed: { message: "one", stack: "at send", after: 0 } }, { claim: { queue: "other" } });
  await attempt(ns, "gave back", { released: true });
  await attempt(ns, "b", { failed: { message: "two", stack: long, after: 0 } });
  await attempt(ns, "c", { failed: { message: "three", stack: null, after: 0 } });
  const id = await attempt(ns, "d", { done: 1 });
  const { history, errors } = await read<JobJson>(`${ns}/jobs/${id}`);
  const failed = { state: "failed", startedAt: time, endedAt: time };
  const clipped = expect.stringMatching(
    /^first line\n.{2000,2048}\n… \(shortened\) …\n.{2000,2048}\nlast line$/,
  ) as string;
  expect(history).toEqual([
    { attempt: 1, worker: "a", ...failed, message: "one", stack: "at send" },
    { attempt: 2, worker: "b", ...failed, message: "two", stack: clipped },
    { attempt: 3, worker: "c", ...failed, message: "three" },
    { attempt: 4, worker: "d", ...failed, state: "done" },
  ]);
  expect(errors).toEqual(["one", "two", "three"].map((message, at) => ({ attempt: at + 1, at: time, message })));
  for (const list of ["state=done", "key=k"])
    expect(await (await get(`${ns}/queues/q/jobs?${list}`)).text()).not.toMatch(/stack|at send|worker/);
});

it("[J60] the history has ten failures, a running or cancelled attempt, and no error without an attempt", async () => {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, { attempts: 20 });
  for (let round = 0; round < 11; round += 1) await attempt(ns, "a", { failed: { after: 0 } });
  const path = `${ns}/jobs/${await attempt(ns, "b")}`;
  const { history, errors } = await read<JobJson>(path);
  expect([history?.map((one) => one.attempt).join(), errors?.length]).toEqual(["2,3,4,5,6,7,8,9,10,11,12", 5]);
  expect(history?.at(-1)).toEqual({ attempt: 12, state: "running", worker: "b", startedAt: time });
  await send("DELETE", `${path}?force=true`);
  expect((await read<JobJson>(path)).history?.at(-1)).toMatchObject({ attempt: 12, state: "cancelled", worker: "b" });
  const { id } = await jsonIn(await postJson(`${ns}/queues/other/jobs`, { key: "k" }));
  await postJson(`${ns}/queues/other/jobs`, { key: "k", onConflict: "replace" });
  const replaced = await read<JobJson>(`${ns}/jobs/${String(id)}`);
  expect([replaced.errors?.length, replaced.history]).toEqual([1, undefined]);
});

it("[J60] a job that is cancelled between attempts shows no further attempt", async () => {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, {});
  const path = `${ns}/jobs/${await attempt(ns, "a", { failed: {} })}`;
  await send("DELETE", path);
  expect(await read<JobJson>(path)).toMatchObject({ state: "cancelled", history: [{ state: "failed" }] });
});

it("[J60] the stack of a handler behind a URL is shortened, because the log refuses a longer one", async () => {
  const body = JSON.stringify({ message: "no", stack: "x".repeat(20_000) });
  const update = await reportOf(new Response(body, { status: 500, headers: { "content-type": failureMediaType } }));
  expect(update.type === "failed" && update.stack?.length).toBeLessThanOrEqual(limits.jobs.jobStackCharacters);
  expect(update).toMatchObject({ message: "push: HTTP 500 no", stack: expect.stringContaining("shortened") as string });
});

it.each(["PUT", "PATCH"])("%s accepts a queue that was read with its throughput", async (method) => {
  const path = `${freshNamespace()}/queues/q`;
  const body = JSON.stringify({ ...(await read<QueueJson>(`${path}?throughput=true`)), attempts: 7 });
  const response = await send(method, path, { body, headers: { "content-type": "application/json" } });
  expect(await jsonIn(response)).toMatchObject({ attempts: 7 });
});

it("[J61] the counters of a queue are in /metrics and in its throughput, also after its jobs are deleted", async () => {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, { jobs: Array(4).fill({ attempts: 3 }) });
  for (let round = 0; round < 3; round += 1) await attempt(ns, "a", { failed: { after: 0 } });
  for (let round = 0; round < 2; round += 1) await attempt(ns, "a", { done: 1 });
  for (const state of ["done", "dead"]) await send("DELETE", `${ns}/queues/q/jobs?state=${state}`);
  const { jobs, throughput } = await read<QueueJson>(`${ns}/queues/q?throughput=true`);
  expect(jobs).toMatchObject({ done: 0, dead: 0 });
  expect(throughput).toMatchObject({ total: { added: 4, done: 2, dead: 1, failed: 3 }, period: 300 });
  expect(throughput?.recent.slice(-2).reduce((sum, { failed }) => sum + failed, 0)).toBe(3);
  const lines = (await (await get(`${ns}/metrics`)).text()).match(/^synod_queue_\w+_total.*/gm);
  expect(lines?.map((line) => line.replace(/\{.*queue="q"\}/, ""))).toEqual([
    "synod_queue_jobs_added_total 4",
    "synod_queue_jobs_done_total 2",
    "synod_queue_jobs_dead_total 1",
    "synod_queue_attempts_failed_total 3",
  ]);
});
