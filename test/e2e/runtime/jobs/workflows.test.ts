/** Workflows through the real objects: their routes, their timers, and every wrong use. */
import { describe, expect, it } from "vitest";
import {
  expectProblem,
  freshNamespace,
  get,
  jsonIn,
  postJson,
  problemIn,
  putJson,
  send,
} from "../../../runtime/api.ts";

interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly data: { readonly item?: unknown; readonly results?: unknown };
}

const steps = {
  merge: { queue: "q", after: ["encode", "review"] },
  encode: { queue: "q", each: "input.parts" },
  review: { event: "approved", within: 600 },
};

async function started(defined: object, body: object) {
  const ns = freshNamespace();
  expect((await putJson(`${ns}/workflows/video`, { steps: defined })).status).toBe(201);
  const id = String((await jsonIn(await postJson(`${ns}/workflows/video/runs`, body)))["id"]);
  /** Claims all ready jobs, and reports on each. */
  const work = async (report: (job: Claimed) => object): Promise<readonly Claimed[]> => {
    const { jobs } = await (await postJson(`${ns}/queues/q/claims`, { max: 100 })).json<{ jobs: Claimed[] }>();
    await postJson(`${ns}/attempts`, {
      attempts: jobs.map((job) => ({ id: job.id, token: job.token, ...report(job) })),
    });
    return jobs;
  };
  return { ns, id, run: `${ns}/runs/${encodeURIComponent(id)}`, work };
}

const shown = async (path: string) => jsonIn(await get(path));

describe("a run", () => {
  it("goes through its jobs and its event, and shows its results", async () => {
    const { ns, id, run, work } = await started(steps, { input: { parts: ["a", "b", "c"] } });
    const [first] = await work(({ data }) => ({ done: data.item }));
    expect(await shown(`${ns}/jobs/${first?.id}`)).toMatchObject({ run: id, step: "encode", index: 0 });
    const page = await shown(`${run}/steps/encode?limit=2`);
    expect(page).toMatchObject({ parts: [{ index: 0, job: first?.id, result: "a" }, { result: "b" }] });
    expect(await shown(`${run}/steps/encode?cursor=${String(page["cursor"])}`)).toMatchObject({
      parts: [{ index: 2 }],
      cursor: null,
    });
    const ended = shown(`${run}?wait=60`);
    for (const [data, status] of [
      ["yes", 201],
      ["yes", 200],
      ["no", 409],
    ]) {
      expect((await postJson(`${run}/events/approved`, { data })).status).toBe(status);
    }
    await work(({ data }) => ({ done: data.results }));
    expect(await ended).toMatchObject({
      state: "done",
      steps: { merge: { result: { encode: ["a", "b", "c"], review: "yes" } } },
    });
  });

  it("[J7] is continued by the alarm, and its merge can be claimed with the largest data", async () => {
    const large = "x".repeat(65_000);
    const { run, work } = await started(
      { ...steps, review: { until: "input.at" }, pause: { sleep: 1 } },
      { input: { parts: 6, large, at: "2001-01-01T00:00Z" } },
    );
    await work(() => ({ done: large }));
    expect(await work(() => ({ done: 1 }))).toMatchObject([{ data: { results: { encode: Array(6).fill(large) } } }]);
    expect(await shown(`${run}?wait=60`)).toMatchObject({ state: "done" });
  });

  it("fails, is retried, and is cancelled", async () => {
    const { ns, id, run, work } = await started(steps, { input: { parts: 1 } });
    await expectProblem(await postJson(`${run}/retry`, {}), 409, "run-conflict", "not-applied");
    const [job] = await work(() => ({ failed: { message: "no codec", retry: false } }));
    expect(await shown(`${ns}/workflows/video/runs?state=failed`)).toMatchObject({
      runs: [{ id, error: "step encode: no codec" }],
    });
    await expectProblem(await send("POST", `${ns}/jobs/${job?.id}/retry`), 409, "run-conflict", "not-applied");
    await expectProblem(await postJson(`${run}/events/approved`, {}), 409, "run-conflict", "not-applied");
    await expectProblem(await postJson(`${run}/events/other`, {}), 404, "step-not-found", "not-applied");
    await expectProblem(await postJson(`${run}/retry`, { from: "other" }), 404, "step-not-found", "not-applied");
    await expectProblem(await get(`${run}/steps/other`), 404, "step-not-found");
    await expectProblem(await get(`${ns}/runs/video:99-0`), 404, "run-not-found");
    for (const path of [`${ns}/runs/%E0`, `${ns}/runs/%E0/steps/encode`]) {
      await expectProblem(await get(path), 400, "invalid-name");
      await expectProblem(await get(`${path}?consistency=session`), 400, "invalid-query");
    }
    expect(await jsonIn(await send("POST", `${run}/retry`))).toEqual({ id, state: "running" });
    expect(await jsonIn(await send("DELETE", run))).toEqual({ id, state: "cancelled" });
  });

  it("[J96] [J97] names its failed job, which a retry cancels", async () => {
    const { ns, run, work } = await started(steps, { input: { parts: 2 } });
    const [, job] = await work(() => ({ failed: { message: "no codec", retry: false } }));
    const failedJob = { id: job?.id, index: 1 };
    expect(await shown(run)).toMatchObject({ steps: { encode: { failedJob } } });
    expect(await shown(`${run}/steps/encode`)).toMatchObject({ failedJob });
    await send("POST", `${run}/retry`);
    expect(await shown(`${run}/steps/encode`)).not.toHaveProperty("failedJob");
    expect(await shown(`${ns}/jobs/${job?.id}`)).toMatchObject({
      state: "cancelled",
      errors: [{ message: "no codec" }],
    });
  });
});

describe("the clean-up of a run", () => {
  const order = { charge: { queue: "pay" }, book: { queue: "q" }, refund: { queue: "q", onFailure: true } };
  const broken = () => ({ failed: { message: "sold out", retry: false } });

  it("[J31] [J39] [J40] waits for a running job, gets its result, and is repeated alone", async () => {
    const { ns, run, work } = await started(order, {});
    await putJson(`${ns}/queues/pay`, { lease: 600 });
    const { jobs } = await (await postJson(`${ns}/queues/pay/claims`, {})).json<{ jobs: Claimed[] }>();
    await work(broken);
    expect(await shown(run)).toMatchObject({ state: "running", steps: { refund: { state: "pending" } } });
    await postJson(`${ns}/attempts`, { attempts: jobs.map(({ id, token }) => ({ id, token, done: "ch_1" })) });
    const refund = [{ data: { step: "refund", finished: { charge: [{ index: 0, result: "ch_1" }] } } }];
    expect(await work(broken)).toMatchObject(refund);
    expect(await shown(run)).toMatchObject({ state: "failed", steps: { charge: { state: "done", result: "ch_1" } } });
    await postJson(`${run}/retry`, { from: "refund" });
    expect(await work(() => ({ done: true }))).toMatchObject(refund);
    expect(await shown(run)).toMatchObject({ state: "failed", error: "step book: sold out" });
  });

  it("[J104] lets a retry continue only by force", async () => {
    const trip = {
      flight: { queue: "q" },
      hotel: { queue: "q", after: ["flight"] },
      cancelFlight: { queue: "q", onFailure: true },
    };
    const { run, work } = await started(trip, {});
    const booked = () => ({ done: "booked" });
    for (const retry of [{ from: "flight", force: true }, { force: true }]) {
      for (const handler of [booked, broken, booked]) await work(handler);
      for (const body of [{}, { from: "flight" }, { from: "hotel" }, { force: false }])
        await expectProblem(await postJson(`${run}/retry`, body), 409, "run-conflict", "not-applied");
      expect((await postJson(`${run}/retry`, retry)).status).toBe(200);
    }
    expect(await work(booked)).toMatchObject([{ data: { step: "hotel" } }]);
  });

  it("[J106] refuses a retry with the endedAt from before another retry", async () => {
    const { run, work } = await started({ mail: { queue: "q" } }, {});
    const endedAt = async () => (await jsonIn(await get(run)))["endedAt"];
    await work(broken);
    const seen = { from: "mail", ifEndedAt: await endedAt() };
    await expectProblem(await postJson(`${run}/retry`, { ifEndedAt: 0 }), 400, "invalid-body", "not-applied");
    // The run must end in another millisecond.
    await scheduler.wait(5);
    expect((await postJson(`${run}/retry`, seen)).status).toBe(200);
    await work(() => ({ done: "sent" }));
    await expectProblem(await postJson(`${run}/retry`, seen), 409, "run-conflict", "not-applied");
    expect(await shown(run)).toMatchObject({ state: "done" });
    expect((await postJson(`${run}/retry`, { ...seen, ifEndedAt: await endedAt() })).status).toBe(200);
  });

  it("[J5] [J40] gets a result whose follow-up jobs are refused", async () => {
    const { ns, work } = await started(order, {});
    await putJson(`${ns}/queues/pay`, { lease: 600 });
    const { jobs } = await (await postJson(`${ns}/queues/pay/claims`, {})).json<{ jobs: Claimed[] }>();
    await work(broken);
    const attempts = jobs.map(({ id, token }) => ({ id, token, done: "ch_1", jobs: [{ queue: "q", data: "mail" }] }));
    expect(await jsonIn(await postJson(`${ns}/attempts`, { attempts }))).toMatchObject({ results: [{ status: 412 }] });
    expect(await work(broken)).toMatchObject([{ data: { finished: { charge: [{ index: 0, result: "ch_1" }] } } }]);
  });

  it("[J31] [J107] can be started later for a run that was cancelled without it", async () => {
    const { run } = await started(order, { key: "a" });
    expect((await send("DELETE", `${run}?clean-up=false`)).status).toBe(200);
    expect((await postJson(`${run}/retry`, { from: "refund" })).status).toBe(200);
    const steps = { charge: { state: "cancelled" }, refund: { state: "running" } };
    expect(await shown(run)).toMatchObject({ state: "running", steps });
  });

  it("[J33] is not started for a cancelled run, which is not retried after it has lost its key", async () => {
    const { ns, run } = await started(order, { key: "a" });
    expect((await send("DELETE", `${run}?clean-up=false`)).status).toBe(200);
    await postJson(`${ns}/workflows/video/runs`, { key: "a" });
    await expectProblem(await postJson(`${run}/retry`, {}), 422, "run-key-reused", "not-applied");
  });
});

describe("a workflow", () => {
  it("[J30] [J31] [J32] with conditions and a deadline is returned as it was sent, and handles its failure", async () => {
    const ns = freshNamespace();
    const path = `${ns}/workflows/order`;
    const sent = {
      deadline: 600,
      steps: {
        gift: { queue: "q", if: "input.kind", equals: null },
        review: { event: "approved", unless: "input.trusted" },
        rest: { sleep: 1, onFailure: true },
      },
    };
    expect([(await putJson(path, sent)).status, (await putJson(path, sent)).status]).toEqual([201, 200]);
    expect(await shown(path)).toMatchObject({ ...sent, version: 1 });
    const { id } = await jsonIn(await postJson(`${path}/runs`, { input: { kind: 1 }, deadline: 1 }));
    const run = await shown(`${ns}/runs/${String(id)}?wait=60`);
    expect(run).toMatchObject({
      state: "failed",
      deadlineAt: Number(run["createdAt"]) + 1000,
      steps: { gift: { state: "done", skipped: true }, review: { state: "cancelled" }, rest: { state: "done" } },
    });
  });

  it("has versions, one run for each key, and lists", async () => {
    const body = { key: "a", input: { parts: 0, share: 0.12345678901234566 } };
    const { ns, id } = await started(steps, body);
    const path = `${ns}/workflows/video`;
    const again = await postJson(`${path}/runs`, body);
    expect([again.status, await jsonIn(again)]).toEqual([200, { id, state: "running" }]);
    await expectProblem(await postJson(`${path}/runs`, { key: "a" }), 422, "run-key-reused", "not-applied");
    await expectProblem(
      await postJson(`${path}/runs`, { input: "x".repeat(65_535) }),
      413,
      "body-too-large",
      "not-applied",
    );
    await postJson(`${path}/runs`, { ...body, key: "b" });
    const { cursor } = await shown(`${path}/runs?limit=1`);
    expect(await shown(`${path}/runs?cursor=${String(cursor)}`)).toMatchObject({ runs: [{ key: "b" }], cursor: null });
    const stored = await shown(path);
    expect(stored).toMatchObject({ steps, runs: { running: 2, done: 0 } });
    expect(await jsonIn(await putJson(path, { steps: stored["steps"] }))).toMatchObject({ version: 1 });
    await putJson(path, { steps: { only: { queue: "q" } } });
    expect(await shown(`${ns}/workflows`)).toMatchObject({ workflows: [{ workflow: "video", version: 2 }] });
    expect((await send("DELETE", path)).status).toBe(200);
    await expectProblem(await postJson(`${path}/runs`, {}), 404, "workflow-not-found", "not-applied");
  });

  const queue = "q";
  it.each([
    ["a needs b needs a", { a: { queue, after: ["b"] }, b: { queue, each: "a.parts" } }],
    ["a needs a", { a: { queue, after: ["a"] } }],
    ["steps.a: there is no step slise; did you mean slice?", { a: { queue, each: "slise.parts" }, slice: { queue } }],
    ["did you mean queue?", { a: { queeu: queue } }],
    ["steps.a: a step needs one of", { a: {} }],
    ["queue and sleep exclude each other", { a: { queue, sleep: 1 } }],
    ["steps.a.chunk: needs the field each", { a: { queue, chunk: 2 } }],
    ["has no dot", { "a.b": { queue } }],
    ["cannot be a step", { input: { queue } }],
    ["are reserved", { a: { queue }, constructor: { queue } }],
    ["steps: must be an object", [{ queue }]],
    ["1 to 100 steps, not 0", {}],
  ] as [string, object][])("is refused: %s", async (detail, sent) => {
    const problem = await problemIn(await putJson(`${freshNamespace()}/workflows/w`, { steps: sent }));
    expect(problem["detail"]).toContain(detail);
  });
});
