/**
 * `npm run chaos -- --mode services`: Synod fails in several ways, one after the other, while instances of a service die.
 * Prints one row for each fault: how long a healthy instance was missing, and how long a dead one was returned.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster, type Cluster } from "../../../../src/launcher/cluster.ts";
import { pause } from "../clients/pause.ts";
import { LeaderWatch } from "../leader-watch.ts";
import { Caller, nothingMeasured, type Measured } from "./caller.ts";
import { Instances } from "./instances.ts";

const servers = 50;
/** The longest wait for correct lookups after a fault. */
const settleMs = 180_000;

interface Fault {
  readonly title: string;
  readonly how: "killed" | "suspended";
  readonly regions: (names: readonly string[], leader: string) => readonly string[];
  readonly seconds: number;
}

const others = (names: readonly string[], leader: string): readonly string[] => names.filter((one) => one !== leader);

const faults: readonly Fault[] = [
  { title: "none", how: "killed", regions: () => [], seconds: 5 },
  { title: "the leader's region is down for 20 s", how: "killed", regions: (_, leader) => [leader], seconds: 20 },
  {
    title: "another region is down for 90 s",
    how: "killed",
    regions: (names, leader) => others(names, leader).slice(0, 1),
    seconds: 90,
  },
  { title: "a majority is suspended for 15 s", how: "suspended", regions: others, seconds: 15 },
  { title: "all regions are suspended for 15 s", how: "suspended", regions: (names) => names, seconds: 15 },
  { title: "all regions are down for 20 s", how: "killed", regions: (names) => names, seconds: 20 },
];

export interface Row extends Measured {
  readonly fault: string;
}

/** @param asked resolves to end the run early. */
export async function runServices(asked: Promise<unknown>, say: (line: string) => void): Promise<readonly Row[]> {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-chaos-services-"));
  const cluster = await startCluster({ dataDir, checkPrivate: true });
  const gateways = new Map(cluster.regions.map(({ region, url }) => [region, url]));
  const watch = new LeaderWatch([...gateways.values()]);
  const instances = await Instances.start(servers, gateways);
  const caller = new Caller(instances, gateways);
  let isOver = false;
  void asked.then(() => (isOver = true));
  const rows: Row[] = [];
  say("| Fault | Healthy one missing, s | Dead one returned, s after its death | s after the fault | Calls | Failed |");
  say("|---|---|---|---|---|---|");
  try {
    await settled(instances, caller);
    for (const fault of faults) {
      if (isOver) break;
      const row = { fault: fault.title, ...(await measure(fault, cluster, watch, instances, caller)) };
      rows.push(row);
      const times = [row.missingMs, row.deadMs, row.deadAfterMs].map((ms) => (ms / 1000).toFixed(1));
      say(`| ${[row.fault, ...times, row.calls, row.failedCalls].join(" | ")} |`);
      if (row.missing.size > 0) say(`missing: ${[...row.missing].join(", ")}`);
    }
    return rows;
  } finally {
    await Promise.all([caller.stop(), watch.stop()]);
    await instances.stop();
    await cluster.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function measure(
  fault: Fault,
  cluster: Cluster,
  watch: LeaderWatch,
  instances: Instances,
  caller: Caller,
): Promise<Measured> {
  const names = cluster.regions.map(({ region }) => region);
  const regions = fault.regions(names, watch.leader ?? names[0] ?? "");
  caller.measured = nothingMeasured();
  caller.away = regions;
  caller.endedAt = null;
  const [stop, goOn] = fault.how === "killed" ? (["SIGKILL", null] as const) : (["SIGSTOP", "SIGCONT"] as const);
  await Promise.all(regions.map(async (region) => cluster.kill(region, stop)));
  // In each region one instance of each kind dies with it, or at the same time.
  const dying = names.flatMap((region) =>
    [true, false].flatMap((isChecked) =>
      instances.all.filter((one) => one.region === region && one.isChecked === isChecked).slice(0, 1),
    ),
  );
  for (const one of dying) instances.kill(one);
  await pause(fault.seconds * 1000);
  await Promise.all(
    regions.map(async (region) => (goOn === null ? cluster.restart(region) : cluster.kill(region, goOn))),
  );
  caller.endedAt = performance.now();
  await settled(instances, caller);
  const { measured } = caller;
  for (const one of dying) await instances.revive(one);
  await settled(instances, caller);
  return measured;
}

/** Waits until every region returns exactly the living instances. */
async function settled(instances: Instances, caller: Caller): Promise<void> {
  caller.found.clear();
  const isRight = (names: ReadonlySet<string>): boolean =>
    instances.all.every(({ name, deadSince }) => names.has(name) === (deadSince === null));
  const until = performance.now() + settleMs;
  while (performance.now() < until) {
    if (caller.found.size === 3 && [...caller.found.values()].every(isRight)) return;
    await pause(200);
  }
  throw new Error("some lookups are still wrong after three minutes");
}
