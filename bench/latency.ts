/** `npm run bench -- latency`: single calls of Synod and etcd in five distant regions. */
import { startCluster } from "../src/launcher/cluster.ts";
import { checkRoundTrips, roundTrip } from "../src/launcher/links/round-trips.ts";
import { startDistantEtcd, base64, installedEtcd } from "./servers/etcd.ts";
import { median } from "../test/support/measuring/report.ts";
import { leaderAt, pause, urlOf } from "../test/support/processes/gateway.ts";
import { Probe, type Question } from "./probe.ts";
import { keysOf, progress, runBenchmark, whole, type Report, type Run } from "./run.ts";
import { places, placeTrips } from "./servers/places.ts";

const regions = keysOf(places);
const roundTrips = checkRoundTrips(placeTrips, regions);
/** The place of the leader with the lowest mean time of a write. */
const central = "enam";
/** etcd's guide to tuning advises about one round trip between heartbeats, and ten before an election. */
const etcdTimeouts = { "heartbeat-interval": 300, "election-timeout": 3_000 };
const warmUps = 3;

async function medianMs(count: number, question: (index: number) => Question): Promise<string> {
  const probe = new Probe();
  return whole(median((await probe.times(warmUps + count, question).finally(() => probe.close())).slice(warmUps)));
}

async function measure({ resources, isQuick }: Run): Promise<Report> {
  const [programs, count] = [[installedEtcd()], isQuick ? 1 : 15];
  const cluster = await startCluster({ regions, rtt: placeTrips, dataDir: resources.subdirectory("synod") });
  resources.add(cluster.stop);
  const etcd = await startDistantEtcd(resources, regions, roundTrips, etcdTimeouts);
  await etcd.lead(central);
  const head = ["Caller in", "Round trip to a majority", "Decision", "Put, if the caller's region leads"];
  const rows = [[...head, "Put", "etcd's put", "Get", "etcd's get", "Local get"]];
  for (const from of regions) {
    progress(places[from]);
    const base = (region: string, leader: string): string => `${urlOf(cluster, region)}/ns/${from}-${leader}`;
    const put = (url: string): Question => ({ method: "PUT", url, body: "hello" });
    // The first writer leads a new namespace. The run is too short for the leadership to move.
    const putLedBy = async (leader: string): Promise<string> => {
      await medianMs(0, () => put(`${base(leader, leader)}/kv/a`));
      const ms = await medianMs(count, () => put(`${base(from, leader)}/kv/a`));
      if ((await leaderAt(base(from, leader))) !== leader) throw new Error("Synod's leader has moved");
      return ms;
    };
    const get = async (query: string): Promise<string> =>
      medianMs(count, () => ({ method: "GET", url: `${base(from, central)}/kv/a${query}` }));
    const atEtcd = async (path: string, members: object): Promise<string> => {
      const body = JSON.stringify({ key: base64("a"), ...members });
      return medianMs(count, () => ({ method: "POST", url: `${etcd.url(from)}/v3/kv/${path}`, body }));
    };
    const puts = [await putLedBy(from), await putLedBy(central), await atEtcd("put", { value: base64("hello") })];
    // Meanwhile the last write reaches all regions.
    await pause(isQuick ? 0 : 1_000);
    const gets = [await get(""), await atEtcd("range", {}), await get("?consistency=local")];
    const decision = await medianMs(count, (index) => put(`${base(from, central)}/decisions/${index}`));
    const [, , majorityMs = 0] = regions.map((to) => roundTrip(roundTrips, from, to)).toSorted((a, b) => a - b);
    rows.push([places[from], whole(majorityMs), decision, ...puts, ...gets]);
  }
  if ((await etcd.leader()) !== central) throw new Error("etcd's leader has moved");
  return { tables: { latency: rows }, programs };
}

await runBenchmark({
  name: "latency",
  method: `Five regions with the ping times between AWS regions. One caller sends one request at a time to its own region.
Medians in ms. The leader is in ${places[central]}, unless the column says otherwise.`,
  measure,
});
