/** Reports with claims and with follow-up jobs, through the real objects. */
import { expect, it } from "vitest";
import { freshNamespace, get, jsonIn, postJson, problemIn, send } from "../../../runtime/api.ts";

/** A namespace with one claimed job, and so many that wait. */
async function working(waiting: number) {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, { jobs: Array.from({ length: waiting + 1 }, (_, data) => ({ data })) });
  const { jobs } = await jsonIn(await postJson(`${ns}/queues/q/claims`, {}));
  const [{ id, token }] = jobs as [{ id: string; token: number }];
  return { ns, id, result: { id, token, done: null } };
}

it("[J16] a report returns the next jobs, and the same ones under its idempotency key", async () => {
  const { ns, id, result } = await working(3);
  const body = JSON.stringify({ attempts: [result], claim: { queue: "q", max: 2, worker: "w" } });
  const headers = { "content-type": "application/json", "idempotency-key": "round-1" };
  const first = await jsonIn(await send("POST", `${ns}/attempts`, { headers, body }));
  expect(first).toMatchObject({ results: [{ id, status: 200 }], jobs: [{ data: 1 }, { data: 2 }], lease: 30 });
  expect(await jsonIn(await send("POST", `${ns}/attempts`, { headers, body }))).toEqual(first);
  expect(await jsonIn(await get(`${ns}/queues/q`))).toMatchObject({ jobs: { done: 1, running: 2, waiting: 1 } });
});

it("[J17] a report is applied before its claim waits", async () => {
  const { ns, id, result } = await working(0);
  const waiting = postJson(`${ns}/attempts`, { attempts: [result], claim: { queue: "q", wait: 30 } });
  expect(await jsonIn(await get(`${ns}/jobs/${id}?wait=30`))).toMatchObject({ state: "done" });
  await postJson(`${ns}/queues/q/jobs`, { data: "late" });
  expect(await jsonIn(await waiting)).toMatchObject({ results: [{ status: 200 }], jobs: [{ data: "late" }] });
});

it("[J2] follow-up jobs have results in the order of the request, and can be claimed at once", async () => {
  const { ns, result } = await working(0);
  const jobs = [
    { queue: "a", data: 1, key: "k" },
    { queue: "b", data: 2 },
    { queue: "a", data: 3, key: "k" },
  ];
  const response = await postJson(`${ns}/attempts`, { attempts: [{ ...result, jobs }], claim: { queue: "b" } });
  const idIn = (queue: string): unknown => expect.stringMatching(`^${queue}:`);
  expect(await jsonIn(response)).toMatchObject({
    results: [
      {
        status: 200,
        jobs: [
          { status: 201, id: idIn("a") },
          { status: 201, id: idIn("b") },
          { status: 422, id: idIn("a") },
        ],
      },
    ],
    jobs: [{ data: 2 }],
  });
});

it("refuses follow-up jobs without a result of their own, and names the field", async () => {
  const { ns, result } = await working(0);
  const { id, token } = result;
  const jobs = [{ queue: "a" }];
  const detailOf = async (...attempts: readonly object[]) =>
    (await problemIn(await postJson(`${ns}/attempts`, { attempts })))["detail"];
  expect(await detailOf({ id, token, jobs })).toContain("jobs go with done only");
  expect(await detailOf({ id: "q:9-0", token }, { ...result, jobs })).toContain("attempts.1.jobs");
  expect(await detailOf({ ...result, jobs: [{ queue: "a b" }] })).toContain("jobs.0.queue");
  expect(await detailOf({ ...result, jobs: [...jobs, { queue: "b", data: "x".repeat(70_000) }] })).toContain(
    "jobs.1.data",
  );
});

it.each([
  ["a result that is too large", { done: "x".repeat(70_000) }, "attempts.0.done has 70002 bytes", "dead"],
  ["a checkpoint that is too large", { checkpoint: "x".repeat(70_000) }, "attempts.0.checkpoint has", "waiting"],
  ["a wrong progress", { progress: 50 }, "attempts.0.progress", "waiting"],
  ["an unknown field", { dnoe: 1 }, "attempts.0.dnoe", "waiting"],
  ["two ends", { done: 1, released: true }, "exclude each other", "waiting"],
  ["a wrong id", { id: "nonsense" }, "a job's id", "running"],
  ["a wrong token", { token: "3" }, "attempts.0.token", "running"],
])("%s fails no other report", async (_, fields, reason, state) => {
  const { ns, id, result } = await working(2);
  const { jobs } = await jsonIn(await postJson(`${ns}/queues/q/claims`, {}));
  const [{ id: badId, token }] = jobs as [{ id: string; token: number }];
  const bad = { id: badId, token, ...fields };
  expect((await postJson(`${ns}/attempts`, { attempts: [bad] })).ok).toBe(false);
  const response = await postJson(`${ns}/attempts`, { attempts: [bad, result], claim: { queue: "q" } });
  expect(await jsonIn(response)).toMatchObject({
    results: [
      { id: bad.id, status: 412, error: expect.stringContaining(reason) as string },
      { id, status: 200 },
    ],
    jobs: [{ data: 2 }],
  });
  const states = await Promise.all(
    [badId, id].map(async (one) => (await jsonIn(await get(`${ns}/jobs/${one}`)))["state"]),
  );
  expect(states).toEqual([state, "done"]);
});
