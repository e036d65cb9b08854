/**
 * `npm run bench -- latency`: latencies of Synod and etcd in five regions, with the round trips of `test/support/wan-matrix.json`.
 * Prints each figure with its theoretical minimum.
 * Usage: npm run bench -- latency [ROUNDS] [COUNT]
 */
import { startCluster, type Cluster } from "../src/launcher/cluster.ts";
import { untilStopSignal } from "../src/program/signals.ts";
import { print, printHead, printTable } from "../test/support/measuring/report.ts";
import { electionMs, heartbeatMs, installedEtcd, startEtcdCluster, type EtcdCluster } from "./wan/etcd.ts";
import { Floor } from "./wan/floor.ts";
import { etcdRound, synodReads, synodWrites } from "./wan/latency.ts";
import { wanRegions, wanRoundTrips, wanTable } from "./wan/matrix.ts";
import { Samples } from "./wan/samples.ts";

const [rounds = 5, count = 12] = process.argv
  .slice(2)
  .filter((arg) => /^\d+$/.test(arg))
  .map(Number);
const floor = new Floor(wanRegions, wanRoundTrips);
const { best, worst } = floor.placements;
const placements = [best, worst];

/** The running clusters. They are also stopped if the user interrupts the benchmark. */
const running = new Set<{ readonly stop: () => Promise<void> }>();
void untilStopSignal().then(async () => {
  for (const one of running) await one.stop();
  process.exit(130);
});

async function latencies(cluster: Cluster, etcd: EtcdCluster | null): Promise<Samples> {
  const samples = new Samples();
  for (let round = 0; round < rounds; round += 1) {
    const synod = { cluster, samples, round, count };
    for (const from of wanRegions) {
      await synodWrites(synod, from, from);
      await synodReads(synod, from);
    }
    for (const leader of placements) {
      for (const from of wanRegions.filter((one) => one !== leader)) await synodWrites(synod, from, leader);
    }
    if (etcd === null) continue;
    for (const leader of placements) {
      await etcd.lead(leader);
      for (const from of wanRegions) await etcdRound(etcd, samples, count, from, leader);
      if ((await etcd.leader()) !== leader) throw new Error("etcd's leader has moved");
    }
  }
  return samples;
}

function showSynod(samples: Samples): void {
  print("Synod, each region by itself; writes with the leader in the writer's region. p50 / p99 in ms.\n");
  const head = ["region", "nearest majority", "write", "linearizable read", "local read", "decision", "its floor"];
  const rows = wanRegions.map((from) => [
    from,
    floor.majority(from).toFixed(1),
    samples.judge(`synod write ${from} ${from}`, floor.write(from, from)),
    samples.judge(`synod read ${from}`, floor.read(from)),
    samples.show(`synod local ${from}`),
    samples.judge(`synod decision ${from}`, floor.decision(from)),
    floor.decision(from).toFixed(1),
  ]);
  printTable([head, ...rows]);
}

function showBeside(samples: Samples, etcd: boolean): void {
  for (const leader of placements) {
    print(`The leader in ${leader}, the ${leader === best ? "best" : "worst"} place on average. p50 / p99 in ms.\n`);
    const theirs = etcd ? ["write, etcd", "lin. read, etcd", "its floor there", "local read, etcd"] : [];
    const head = ["region", "write: floor", "write, Synod", "lin. read: floor", "lin. read, Synod", ...theirs];
    const rows = wanRegions.map((from) => [
      from,
      floor.write(from, leader).toFixed(1),
      samples.show(`synod write ${from} ${leader}`),
      floor.read(from).toFixed(1),
      samples.show(`synod read ${from}`),
      ...(etcd
        ? [
            samples.show(`etcd write ${from} ${leader}`),
            samples.show(`etcd read ${from} ${leader}`),
            floor.readThroughLeader(from, leader).toFixed(1),
            samples.show(`etcd local ${from}`),
          ]
        : []),
    ]);
    printTable([head, ...rows]);
  }
}

async function showLatencies(cluster: Cluster): Promise<void> {
  const version = installedEtcd();
  const etcd = version === null ? null : await startEtcdCluster(wanRegions, wanRoundTrips);
  if (etcd !== null) running.add(etcd);
  try {
    const samples = await latencies(cluster, etcd);
    showSynod(samples);
    showBeside(samples, etcd !== null);
    if (etcd === null) print("etcd is not installed (Debian package etcd-server): only Synod was measured.");
    else {
      print(`etcd ${version}, heartbeat ${heartbeatMs} ms, election ${electionMs} ms. Connections between members behind
delays: ${etcd.proxies.named}; ${etcd.proxies.unnamed} others, which only probe, are not delayed.\n`);
    }
  } finally {
    if (etcd !== null) running.delete(etcd);
    await etcd?.stop();
  }
}

printHead(
  "npm run bench -- latency",
  `Round trips of test/support/wan-matrix.json between ${wanRegions.join(", ")}, half in each direction; an acceptor and a replica in
each. One client, one request at a time, at its own region's gateway or member, without delay between the two; ${rounds}
rounds of ${count} requests of each kind, Synod and etcd turn about. Both on disk. Everything shares this machine's cores.`,
);
const cluster = await startCluster({ regions: wanRegions, rtt: wanTable });
running.add(cluster);
try {
  await showLatencies(cluster);
} finally {
  await cluster.stop();
}
