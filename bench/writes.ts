/** `npm run bench -- writes`: the rates of decisions, puts and batches beside etcd, with repeated and with random names. */
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { Comparison } from "./comparison.ts";
import { keyCount, loads as httpLoads, manyConnections, putsPerRequest } from "./http/loads.ts";
import { prepare, send, turnOf } from "./http/send.ts";
import type { WriteLoad } from "./library/clients.ts";
import { compareLibraries, targetsOf, type Load } from "./library/compare.ts";
import { keysOf, runBenchmark, type Report, type Run } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

const batches = { callers: [1], rival: "etcd3", operations: putsPerRequest } as const;
/** The loads that leave the most data come last. */
const loads: Readonly<Record<WriteLoad, Load>> = {
  decisions: { title: httpLoads.decisions, callers: [1, 64, 512], rival: "etcd3" },
  "random-ids": { title: httpLoads["random-ids"], callers: [512, 64], rival: "etcd3", stored: 100_000 },
  puts: { title: httpLoads.puts, callers: [1, 64, 512], rival: "etcd3" },
  "new-keys": { title: "puts of new random keys", callers: [64, 512], rival: "etcd3" },
  batch: { ...batches, title: `puts in a \`batch\` of ${putsPerRequest}` },
  "new-batch": { ...batches, title: "the same with new random keys" },
  "million-ids": { title: "decisions with random ids, after a million", callers: [512], rival: "etcd3", stored: 1e6 },
};
const parts = ["http", ...keysOf(loads)] as const;
const flags = { only: `of ${parts.join(", ")} (all)` };

async function measure(run: Run<keyof typeof flags>): Promise<Report> {
  const { resources, isQuick, rounds, choices } = run;
  const [only, programs] = [choices("only", parts) ?? parts, [installedEtcd()]];
  const [synod, etcd] = [await startSynodCluster(resources), await startEtcdMembers(resources)];
  const systems = [synod, etcd];
  for (const system of systems) await prepare(resources, system, 0);

  const http = new Comparison("http-decisions", "etcd", rounds);
  if (only.includes("http")) {
    const warmUp = { connections: manyConnections, seconds: isQuick ? 1 : 10, round: 0 };
    for (const system of systems) await send(resources, system, "decisions", warmUp);
    const rows = [
      ["decisions", 1],
      ["decisions", manyConnections],
      ["random-ids", manyConnections],
    ] as const;
    for (const [load, connections] of rows) {
      const sides = systems.map((system) => turnOf(run, system, load, connections));
      await http.add(httpLoads[load], connections, sides);
    }
  }

  const [library, targets] = [new Comparison("writes", "`etcd3`", rounds), await targetsOf(run, synod, etcd)];
  for (const name of keysOf(loads).filter((one) => only.includes(one)))
    await compareLibraries(run, library, targets, name, loads[name]);
  return { tables: { ...library.tables, ...http.tables }, ratios: [...library.ratios, ...http.ratios], programs };
}

await runBenchmark({
  name: "writes",
  method: `Three processes of each system, without distance. One Node process calls each library with its default options, and wrk sends plain HTTP.
Decisions have rising ids, and puts repeat ${keyCount} keys, unless the row says otherwise. Random ids of the library follow 100,000 others.
etcd gets a batch as one transaction. Needs etcd and wrk.`,
  rounds: 5,
  flags,
  measure,
});
