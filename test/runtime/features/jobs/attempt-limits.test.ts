/** The result of a failure's report tells a worker how many attempts the job may have. */
import { expect, it } from "vitest";
import type { ClaimJson } from "../../../../src/client/json-types.ts";
import { freshNamespace, jsonIn, postJson, putJson } from "../../api.ts";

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
