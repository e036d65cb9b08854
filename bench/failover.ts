/**
 * How long clients go without a new decision when the leader's region dies or hangs, and the same for etcd's
 * create-if-absent. Used by `npm run bench -- takeover`, beside the puts of `gap.ts`.
 */
import { randomUUID } from "node:crypto";
import type { Cluster } from "../src/launcher/cluster.ts";
import type { RoundTrips } from "../src/launcher/links/round-trips.ts";
import { ask, eventually, leaderAt, pause, urlOf } from "../test/support/processes/gateway.ts";
import { base64, createIfAbsent } from "./compare/loads.ts";
import type { End } from "./gap.ts";
import { startEtcdCluster } from "./wan/etcd.ts";

/** etcd holds a request for 7 s if it has forwarded it to a leader that has failed. So its clients give up earlier. */
export const etcdPatienceMs = 500;
const etcdDefaults = { heartbeatMs: 100, electionMs: 1_000 };

/** Writes and reads values that equal their ids. */
interface Api {
  create(url: string, id: string): Promise<boolean>;
  has(url: string, id: string): Promise<boolean>;
}

async function hasValue(pending: Promise<Response>, value: string): Promise<boolean> {
  return (await (await pending).text()).includes(`"value":"${value}"`);
}

const decisions: Api = {
  create: async (url, id) => hasValue(ask(`${url}/decisions/${id}`, { method: "PUT", body: id }), id),
  has: async (url, id) => hasValue(ask(`${url}/decisions/${id}`), id),
};

const etcd: Api = {
  async create(url, id) {
    const init = { method: "POST", body: createIfAbsent(base64(id), id), signal: AbortSignal.timeout(etcdPatienceMs) };
    return (await (await fetch(`${url}/v3/kv/txn`, init)).text()).includes('"succeeded":true');
  },
  has: async (url, id) =>
    hasValue(ask(`${url}/v3/kv/range`, { method: "POST", body: JSON.stringify({ key: base64(id) }) }), base64(id)),
};

/** @param urls of the regions that survive. @returns each client's longest wait after the fault, in ms. */
async function gapsOf(
  api: Api,
  urls: readonly string[],
  perRegion: number,
  fail: () => unknown,
): Promise<readonly number[]> {
  const clients = urls.flatMap((url) =>
    Array.from({ length: perRegion }, () => ({ url, acknowledged: new Map<string, number>() })),
  );
  const ending = new AbortController();
  const loops = clients.map(async ({ url, acknowledged }) => {
    while (!ending.signal.aborted) {
      const id = randomUUID();
      if (await api.create(url, id).catch(() => false)) acknowledged.set(id, performance.now());
      else await pause(10);
    }
  });
  const timesAfter = async (since: number): Promise<readonly (readonly number[])[]> =>
    eventually("10 more writes of each client", async () => {
      const all = clients.map(({ acknowledged }) => [...acknowledged.values()].filter((at) => at > since));
      return Promise.resolve(all.every(({ length }) => length >= 10) ? all : null);
    });
  const measure = async (): Promise<readonly number[]> => {
    await timesAfter(0);
    const failed = performance.now();
    await fail();
    return (await timesAfter(failed)).map((own) =>
      Math.max(...own.map((at, index) => at - (own[index - 1] ?? failed))),
    );
  };
  const gaps = await measure().finally(() => ending.abort());
  await Promise.all(loops);
  // The figures count only if another region has every acknowledged value.
  await Promise.all(
    clients.map(async ({ url, acknowledged }) => {
      const other = urls.find((one) => one !== url) ?? url;
      for (const id of acknowledged.keys()) if (!(await api.has(other, id))) throw new Error(`${id} is lost`);
    }),
  );
  return gaps;
}

/** Stops the leader's region once, and brings it back. */
export async function decisionGaps(cluster: Cluster, signal: End, perRegion: number): Promise<readonly number[]> {
  const regions = cluster.regions.map(({ region }) => region);
  const first = urlOf(cluster, regions[0] ?? "");
  // Only a write of a key gives the namespace a leader.
  await (await ask(`${first}/kv/leader`, { method: "PUT", body: "" })).text();
  const leader = await leaderAt(first);
  const urls = regions.filter((region) => region !== leader).map((region) => urlOf(cluster, region));
  const gaps = await gapsOf(decisions, urls, perRegion, async () => cluster.kill(leader, signal));
  if (signal === "SIGKILL") await cluster.restart(leader);
  else await cluster.kill(leader, "SIGCONT");
  return gaps;
}

/** Starts etcd with its default timeouts, and stops its leader. */
export async function etcdGaps(
  regions: readonly string[],
  roundTrips: RoundTrips,
  signal: End,
  perRegion: number,
): Promise<readonly number[]> {
  const cluster = await startEtcdCluster(regions, roundTrips, etcdDefaults);
  try {
    const leader = await cluster.leader();
    const urls = regions.filter((region) => region !== leader).map((region) => cluster.url(region));
    return await gapsOf(etcd, urls, perRegion, () => cluster.kill(leader, signal));
  } finally {
    await cluster.stop();
  }
}
