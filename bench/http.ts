/** `npm run bench -- http`: the rates of Synod and etcd under plain HTTP requests, and through the gRPC bridge. */
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { used } from "../test/support/measuring/system.ts";
import { Comparison } from "./comparison.ts";
import { compareBridge } from "./http/bridge.ts";
import { Watchers } from "./http/fan-out.ts";
import { keyCount, loads, manyConnections, valueBytes } from "./http/loads.ts";
import { prepare, turnOf } from "./http/send.ts";
import { keysOf, progress, runBenchmark, whole, type Report, type Run } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

const parts = [...keysOf(loads), "events", "bridge"] as const;
/** The manual has the decisions from `writes.ts`. */
const onRequest: readonly string[] = ["decisions", "random-ids", "mixed"];
const flags = {
  only: `of ${parts.join(", ")} (all but ${onRequest.join(", ")})`,
  watchers: "the streams that get the events (500)",
};

async function measure(run: Run<keyof typeof flags>): Promise<Report> {
  const { resources, isQuick, rounds, integer, choices } = run;
  const only = choices("only", parts) ?? parts.filter((part) => !onRequest.includes(part));
  const [watcherCount, programs] = [integer("watchers", 500), [installedEtcd()]];
  const [synod, etcd] = [await startSynodCluster(resources), await startEtcdMembers(resources)];
  const systems = [synod, etcd];
  const memory = (): readonly string[] => systems.map((system) => whole(used(system).residentMiB));
  const before = memory();
  progress("warm-up");
  for (const system of systems) await prepare(resources, system, isQuick ? 0 : 10);

  const [http, bridge] = [new Comparison("http", "etcd", rounds), new Comparison("bridge", "etcd", rounds)];
  for (const load of keysOf(loads).filter((one) => only.includes(one))) {
    for (const connections of load === "batch" || load === "pipeline" ? [1] : [1, manyConnections]) {
      const rival = turnOf(run, etcd, load === "pipeline" ? "batch" : load, connections);
      await http.add(loads[load], connections, [turnOf(run, synod, load, connections), rival]);
    }
  }
  if (only.includes("events")) {
    const both = await Promise.all(systems.map(async (system) => Watchers.open(resources, system, watcherCount)));
    for (const watchers of both) await watchers.flood(20, 0);
    const floods = both.map((watchers) => async (round: number) => watchers.flood(isQuick ? 20 : 100, round));
    await http.add("events to watchers", watcherCount, floods);
  }
  const resident = [
    ["Memory of the three processes, MiB", "Synod", "etcd"],
    ["before these loads", ...before],
    ["after them", ...memory()],
  ];
  if (only.includes("bridge")) await compareBridge(resources, bridge, { synod, etcd, isQuick });
  return {
    tables: { ...http.tables, resident, ...bridge.tables },
    ratios: [...http.ratios, ...bridge.ratios],
    programs,
  };
}

await runBenchmark({
  name: "http",
  method: `Three processes of each system, without distance. Both sync a write to disk before they answer. Needs etcd, wrk and Go.
wrk uses ${keyCount} keys with values of ${valueBytes} bytes. In the last table, etcd's Go client calls synod etcd and etcd.`,
  rounds: 3,
  flags,
  measure,
});
