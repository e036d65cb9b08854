/**
 * `npm run bench -- takeover`: how long clients in the other regions wait when the leader's region dies (SIGKILL), hangs
 * (SIGSTOP) or is slow under load, without and with distance between the regions.
 *
 *   node bench/takeover.ts [TIMES] [only=failed|slow|overload]
 */
import { startCluster, type Cluster } from "../src/launcher/cluster.ts";
import { checkRoundTrips } from "../src/launcher/links/round-trips.ts";
import { decisionGaps, etcdGaps, etcdPatienceMs } from "./failover.ts";
import { takeOver } from "./gap.ts";
import { median, print, printHead, printTable } from "../test/support/measuring/report.ts";
import { overload, runsMs, settledMs, slowDown, slowForMs, slowMs } from "./slow-leader.ts";
import { installedEtcd } from "./wan/etcd.ts";

const args = process.argv.slice(2);
const only = args.find((one) => one.startsWith("only="))?.slice("only=".length);
const times = Number(args.find((one) => !one.startsWith("only=")) ?? 5);
const perRegion = 4;
const overloadPerRegion = 16;

const distances = [
  { title: "none", rtt: {} },
  { title: "60, 80 and 100 ms", rtt: { "wnam-enam": 60, "enam-weur": 80, "wnam-weur": 100 } },
];
const ms = (value: number): string => (Number.isNaN(value) ? "no write" : `${value.toFixed(0)} ms`);

async function inCluster<Result>(
  rtt: Record<string, unknown>,
  work: (cluster: Cluster) => Promise<Result>,
): Promise<Result> {
  const cluster = await startCluster({ rtt });
  try {
    return await work(cluster);
  } finally {
    await cluster.stop();
  }
}

async function showFailed(): Promise<void> {
  print(`${times} times each, ${perRegion} clients in each region write without pause. The gap is a client's longest time, from the signal
on, without an acknowledged write; clients of the two surviving regions count.\n`);
  const etcd = installedEtcd();
  print(
    etcd === null
      ? "etcd is not measured, because it is not installed.\n"
      : `etcd ${etcd} has its default timeouts. Its clients give up a request after ${etcdPatienceMs} ms, and send the next one.\n`,
  );
  const rows = [["round trips", "the leader's region", "writes", "gaps", "median", "worst"]];
  for (const { title, rtt } of distances) {
    await inCluster(rtt, async (cluster) => {
      const regions = cluster.regions.map(({ region }) => region);
      for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
        const what = signal === "SIGKILL" ? "is killed (SIGKILL)" : "hangs (SIGSTOP)";
        const measure = async (kind: string, once: (count: number) => Promise<readonly number[]>): Promise<void> => {
          const gaps: number[] = [];
          for (let count = 0; count < times; count += 1) gaps.push(...(await once(count)));
          rows.push([title, what, kind, String(gaps.length), ms(median(gaps)), ms(Math.max(...gaps))]);
        };
        await measure("decisions", async () => decisionGaps(cluster, signal, perRegion));
        await measure("puts", async (count) => takeOver(cluster, signal, count, perRegion));
        if (etcd !== null)
          await measure("etcd's create-if-absent", async () =>
            etcdGaps(regions, checkRoundTrips(rtt, regions), signal, perRegion),
          );
      }
    });
  }
  printTable(rows);
}

async function showSlow(): Promise<void> {
  print(`One client in each region writes. For ${slowForMs} ms, the round trips to the leader's region take ${slowMs} ms longer, or its process runs
for ${runsMs} ms after each stop of ${slowMs} ms. Times of writes are medians, of the last ${settledMs} ms for "after".\n`);
  const rows = [
    ["round trips", "slow", "moved", "ballots", "slow writes end after", "before", "after", "in the slow region"],
  ];
  for (const { title, rtt } of distances) {
    for (const what of ["network", "process"] as const) {
      const { hasMoved, rounds, slowUntilMs, beforeMs, afterMs, ownMs } = await inCluster(rtt, async (cluster) => {
        const regions = cluster.regions.map(({ region }) => region);
        return slowDown(cluster, what, checkRoundTrips(rtt, regions));
      });
      rows.push([
        title,
        what,
        hasMoved ? "yes" : "no",
        String(rounds),
        ...[slowUntilMs, beforeMs, afterMs, ownMs].map(ms),
      ]);
    }
  }
  printTable(rows);
}

async function showOverload(): Promise<void> {
  print(
    `${overloadPerRegion} clients in each region put 256 KiB for ${slowForMs} ms. No region is slower than the others.\n`,
  );
  const rows = [["round trips", "median of a write", "ballots"]];
  for (const { title, rtt } of distances) {
    const { afterMs, rounds } = await inCluster(rtt, async (cluster) => overload(cluster, overloadPerRegion));
    rows.push([title, ms(afterMs), String(rounds)]);
  }
  printTable(rows);
}

const parts = Object.entries({ failed: showFailed, slow: showSlow, overload: showOverload });
const chosen = parts.filter(([name]) => only === undefined || name === only);
if (chosen.length === 0) throw new Error(`only= knows ${parts.map(([name]) => name).join(", ")}`);
printHead(`npm run bench -- takeover ${args.join(" ")}`, "After a fault, every acknowledged write is read back.");
for (const [, show] of chosen) await show();
