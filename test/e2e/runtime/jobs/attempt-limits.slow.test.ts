/** The result of a failure's report tells a worker how many attempts the job may have. */
import { expect, it } from "vitest";
import type { ClaimJson } from "../../../../src/client/json-types.ts";
import { freshNamespace, get, jsonIn, postJson, putJson, send } from "../../../runtime/api.ts";

it("names the queue's limit or the job's own, only for failures, and only if the worker asks", async () => {
  const ns = freshNamespace();
  await putJson(`${ns}/queues/q`, { attempts: 4 });
  await postJson(`${ns}/queues/q/jobs`, { jobs: [{ data: 1 }, { data: 2, attempts: 1 }, { data: 3 }, { data: 4 }] });
  const { jobs }: ClaimJson = await (await postJson(`${ns}/queues/q/claims`, { max: 4 })).json();
  const [unasked, ...attempts] = jobs
    .toReversed()
    .map(({ id, token, data }) => ({ id, token, ...(data === 3 ? { done: null } : { failed: {} }) }));
  const { results } = await jsonIn(await postJson(`${ns}/attempts`, { attempts }, { "synod-attempt-limit": "true" }));
  expect((results as readonly { readonly attemptLimit?: number }[]).map((one) => one.attemptLimit)).toEqual([
    undefined,
    1,
    4,
  ]);
  expect(await jsonIn(await postJson(`${ns}/attempts`, { attempts: [unasked] }))).toEqual({
    results: [{ id: unasked?.id, status: 200 }],
  });
});

it.each([
  { change: "replaced", attempts: 4, state: "cancelled", attemptLimit: undefined },
  { change: "replaced", attempts: 1, state: "dead", attemptLimit: 1 },
  { change: "cancelled", attempts: 4, state: "cancelled", attemptLimit: undefined },
  { change: "cancelled", attempts: 1, state: "cancelled", attemptLimit: undefined },
])("names no limit that misleads: $change with $attempts attempts", async ({ change, attempts, ...expected }) => {
  const ns = freshNamespace();
  await postJson(`${ns}/queues/q/jobs`, { data: 1, key: "k", attempts });
  const { jobs }: ClaimJson = await (await postJson(`${ns}/queues/q/claims`, {})).json();
  const job = `${ns}/jobs/${jobs[0]?.id}`;
  if (change === "cancelled") await send("DELETE", job);
  else await postJson(`${ns}/queues/q/jobs`, { data: 2, key: "k", onConflict: "replace" });
  const report = { attempts: jobs.map(({ id, token }) => ({ id, token, failed: {} })) };
  const { results } = await jsonIn(await postJson(`${ns}/attempts`, report, { "synod-attempt-limit": "true" }));
  expect(await jsonIn(await get(job))).toMatchObject({ state: expected.state });
  expect(results).toEqual([{ id: jobs[0]?.id, status: 200, attemptLimit: expected.attemptLimit }]);
});
