/** Why a queue waits, through the real objects. */
import { evictDurableObject } from "cloudflare:test";
import { expect, it } from "vitest";
import type { ClaimJson, QueueJson } from "../../../../src/client/json-types.ts";
import { freshNamespace, get, postJson, until } from "../../../runtime/api.ts";
import { replicaOf } from "../../../runtime/watching.ts";

const waitOf = async (queue: string) => (await (await get(queue)).json<QueueJson>()).waiting;

it("[J51] the time since which no worker has asked survives the eviction of all replicas", async () => {
  const ns = freshNamespace();
  const queue = `${ns}/queues/mail`;
  const held = postJson(`${queue}/claims`, { wait: 60 });
  await postJson(`${queue}/jobs`, { jobs: [{}, {}] });
  const [{ id, token } = {}] = (await (await held).json<ClaimJson>()).jobs;
  await postJson(`${ns}/attempts`, { attempts: [{ id, token, done: null }] });
  const { since } = await until("the worker is missed", async () => {
    const wait = await waitOf(queue);
    return wait?.reason === "no-worker" ? wait : null;
  });
  for (const region of ["wnam", "enam", "weur"]) await evictDurableObject(replicaOf(ns, region));
  expect(since).toBeTypeOf("number");
  expect(await waitOf(queue)).toMatchObject({ reason: "no-worker", since });
  expect(await waitOf(`${queue}?consistency=local`)).toMatchObject({ reason: "no-worker", since });
});
