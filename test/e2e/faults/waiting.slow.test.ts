/** Why a queue waits, in a cluster of processes whose leader is killed. */
import { expect, it, onTestFinished } from "vitest";
import type { ClaimJson, QueueJson } from "../../../src/client/json-types.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { ask, eventually, leaderAt, urlOf } from "../../support/processes/gateway.ts";

async function send<Json>(url: string, body?: unknown): Promise<Json> {
  const headers = { "content-type": "application/json" };
  const response = await ask(url, body === undefined ? {} : { method: "POST", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Json;
}

it("[J51] a worker in another region counts, and its time survives a change of leader", async () => {
  const cluster = await startCluster();
  onTestFinished(cluster.stop);
  const first = urlOf(cluster, "wnam");
  await eventually("the jobs", async () => send(`${first}/queues/mail/jobs`, { jobs: [{ key: "a" }, { key: "b" }] }));
  const leader = await leaderAt(first);
  const [worker = "", reader = ""] = cluster.regions.filter(({ region }) => region !== leader).map(({ url }) => url);
  const missed = async (gateway: string, after = 0): Promise<number> =>
    eventually("the reason no-worker", async () => {
      const { reason, since = 0 } = (await send<QueueJson>(`${gateway}/queues/mail`)).waiting ?? {};
      return reason === "no-worker" && since > after ? since : null;
    });
  const added = await missed(reader);

  const [{ id, token } = {}] = (await send<ClaimJson>(`${worker}/queues/mail/claims`, {})).jobs;
  await send(`${worker}/attempts`, { attempts: [{ id, token, done: null }] });
  const since = await missed(reader, added);

  await cluster.kill(leader);
  await eventually("a write under the next leader", async () => send(`${reader}/queues/mail/jobs`, { key: "c" }));
  expect([await missed(worker), await missed(reader)]).toEqual([since, since]);
});
