/** Carries out one fault of a region, or of several, on the real processes, and undoes it after a while. */
import type { Cluster } from "../../../../src/launcher/cluster.ts";
import { signalProcess } from "../../../../src/launcher/signal-process.ts";
import { readSet, regionsAfter } from "../../../../src/cli/regions/change.ts";
import { Transport } from "../../../../src/client/transport/transport.ts";
import { eventually, urlOf } from "../../../support/processes/gateway.ts";
import { replaceAcceptors } from "../../../support/processes/regions.ts";
import { pause } from "../clients/pause.ts";
import type { Disks } from "./disks.ts";
import type { Ledger } from "./ledger.ts";
import type { RegionFault, Target } from "./plan.ts";

export interface FaultContext {
  readonly cluster: Cluster;
  readonly disks: Disks | null;
  readonly ledger: Ledger;
  /** Null if no leader is known. */
  readonly leader: () => string | null;
  readonly whoIs: (target: Target) => string;
  /** Waits for `ms`, or until the run is cancelled. */
  readonly hold: (ms: number) => Promise<void>;
}

/** How long a process that was asked to end may take before it is killed. */
const shutdownMs = 3_000;

/** A change needs all regions, so it may have to wait for several faults of links to end. */
const replacementMs = 120_000;

export async function carryOutRegionFault(context: FaultContext, fault: RegionFault, holdMs: number): Promise<void> {
  const { cluster, whoIs } = context;
  const names = cluster.regions.map(({ region }) => region);
  context.ledger.begins(fault.kind);
  switch (fault.kind) {
    case "kill":
    case "long absence":
      return killed(context, [whoIs(fault.target)], holdMs);
    case "all killed":
      return killed(context, names, holdMs);
    case "majority killed": {
      const spared = whoIs(fault.spared);
      return killed(
        context,
        names.filter((name) => name !== spared),
        holdMs,
      );
    }
    case "pause":
      return paused(context, [whoIs(fault.target)], holdMs);
    case "majority paused": {
      const spared = whoIs(fault.spared);
      return paused(
        context,
        names.filter((name) => name !== spared),
        holdMs,
      );
    }
    case "clean restart":
      return restarted(context, whoIs(fault.target), holdMs);
    case "disk full":
      return filled(context, whoIs(fault.target), fault.killed, holdMs);
    case "lost storage":
      return replaced(context, whoIs(fault.target), fault.driver, holdMs);
  }
}

/** The region counts as away until it can vote again. */
async function replaced(context: FaultContext, region: string, driver: string, holdMs: number): Promise<void> {
  const { cluster, ledger } = context;
  const names = cluster.regions.map((one) => one.region);
  ledger.leaves(region);
  const emptied = { from: performance.now(), to: Infinity };
  ledger.emptied.push(emptied);
  await cluster.wipe(region);
  const interrupted = replaceAcceptors(urlOf(cluster, driver), names).catch(() => undefined);
  await pause(holdMs);
  ledger.leaves(driver);
  await cluster.restart(driver);
  if (driver !== region) ledger.returns(driver);
  await interrupted;
  // As the operator would: the command is run again until the namespace needs no change.
  const repair = async (): Promise<true | null> => {
    const gateway = urlOf(cluster, region);
    const wanted = { type: "set", regions: names, force: false } as const;
    if (regionsAfter(await readSet(new Transport(gateway, {})), wanted) === null) return true;
    await replaceAcceptors(gateway, names);
    return null;
  };
  await eventually(`the replacement of ${region}`, repair, replacementMs);
  emptied.to = performance.now();
  ledger.returns(region);
}

async function killed(
  { cluster, ledger, leader, hold }: FaultContext,
  regions: readonly string[],
  holdMs: number,
): Promise<void> {
  for (const region of regions) ledger.leaves(region);
  if (regions.includes(leader() ?? "")) ledger.leaderKills.push(performance.now());
  await Promise.all(regions.map(async (region) => cluster.kill(region)));
  await hold(holdMs);
  await Promise.all(regions.map(async (region) => cluster.restart(region)));
  for (const region of regions) ledger.returns(region);
}

async function paused(
  { cluster, ledger, hold }: FaultContext,
  regions: readonly string[],
  holdMs: number,
): Promise<void> {
  for (const region of regions) ledger.leaves(region);
  await Promise.all(regions.map(async (region) => cluster.kill(region, "SIGSTOP")));
  await hold(holdMs);
  await Promise.all(regions.map(async (region) => cluster.kill(region, "SIGCONT")));
  for (const region of regions) ledger.returns(region);
}

async function restarted({ cluster, ledger, hold }: FaultContext, region: string, holdMs: number): Promise<void> {
  ledger.leaves(region);
  const { pid } = await cluster.kill(region, "SIGTERM");
  const end = performance.now() + shutdownMs;
  while (signalProcess(pid, 0) && performance.now() < end) await pause(20);
  await hold(holdMs);
  await cluster.restart(region);
  ledger.returns(region);
}

async function filled(
  { cluster, disks, ledger, hold }: FaultContext,
  region: string,
  kill: boolean,
  holdMs: number,
): Promise<void> {
  if (disks === null) throw new Error("a plan without disks fills none");
  ledger.leaves(region);
  disks.fill(region);
  await hold(holdMs);
  // A process that is killed while its disk is full must be able to restart from its data.
  if (kill) await cluster.kill(region);
  disks.free(region);
  const { pid } = cluster.regions.find((one) => one.region === region) ?? { pid: 0 };
  if (!signalProcess(pid, 0)) await cluster.restart(region);
  ledger.returns(region);
}
