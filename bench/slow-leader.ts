/** Writes while the leader's region is alive but slow, and under an overload. Used by `npm run bench -- takeover`. */
import type { Cluster } from "../src/launcher/cluster.ts";
import { roundTrip, type RoundTrips } from "../src/launcher/links/round-trips.ts";
import { highestRound, leaderAt, pause, statusOf, urlOf } from "../test/support/processes/gateway.ts";
import { converged, nothingLost } from "../test/support/processes/survivors.ts";
import { Writers } from "../test/support/processes/writers.ts";
import { median } from "../test/support/measuring/report.ts";

export type Slowdown = "network" | "process";

export const slowMs = 500;
/** A slow process runs for this long after each stop. */
export const runsMs = 25;
export const slowForMs = 8_000;
/** The last part of that time, in which the leadership should have moved. */
export const settledMs = 3_000;
const writePauseMs = 20;

export interface Slowed {
  /** From the start of the slowdown until the last slow write of another region has ended. */
  readonly slowUntilMs: number;
  /** The median time of a write in the other regions: before, and at the end. */
  readonly beforeMs: number;
  readonly afterMs: number;
  /** The same at the end in the slow region. */
  readonly ownMs: number;
  readonly rounds: number;
  readonly hasMoved: boolean;
}

export async function slowDown(cluster: Cluster, what: Slowdown, roundTrips: RoundTrips): Promise<Slowed> {
  const regions = cluster.regions.map(({ region }) => region);
  const writers = new Writers(cluster, "slow/", regions, 1, writePauseMs);
  await writers.progress(regions, 10);
  const leader = await leaderAt(urlOf(cluster, regions[0] ?? ""));
  const others = regions.filter((region) => region !== leader);
  const gateway = urlOf(cluster, others[0] ?? "");
  const round = highestRound(await statusOf(gateway));
  const since = performance.now();
  const until = since + slowForMs;
  for (const other of what === "network" ? others : []) {
    const delayMs = (roundTrip(roundTrips, leader, other) + slowMs) / 2;
    cluster.link(leader, other, { delayMs });
    cluster.link(other, leader, { delayMs });
  }
  while (performance.now() < until) {
    if (what === "process") await cluster.kill(leader, "SIGSTOP");
    await pause(slowMs);
    if (what === "process") await cluster.kill(leader, "SIGCONT");
    await pause(runsMs);
  }
  await writers.stop();
  cluster.heal();
  const status = await statusOf(gateway);
  await converged(cluster, leader);
  await nothingLost(cluster, regions, writers);
  const writes = (of: readonly string[], from: number, to: number) =>
    of.flatMap((region) => timed(writers, region)).filter(({ endedMs }) => endedMs >= from && endedMs < to);
  const medianMs = (...range: Parameters<typeof writes>): number => median(writes(...range).map(({ ms }) => ms));
  const slow = writes(others, since, Infinity).filter(({ ms }) => ms >= 0.8 * slowMs);
  return {
    slowUntilMs: Math.max(since, ...slow.map(({ endedMs }) => endedMs)) - since,
    beforeMs: medianMs(others, 0, since),
    afterMs: medianMs(others, until - settledMs, until),
    ownMs: medianMs([leader], until - settledMs, until),
    rounds: highestRound(status) - round,
    hasMoved: status.leader !== leader,
  };
}

/** The writes of a region's only client, with their durations. */
function timed(writers: Writers, region: string): readonly { readonly endedMs: number; readonly ms: number }[] {
  const ends = writers.acknowledged(region).map(({ endedMs }) => endedMs);
  return ends.slice(1).map((endedMs, at) => ({ endedMs, ms: endedMs - (ends[at] ?? 0) - writePauseMs }));
}

/** Puts of 256 KiB over `perRegion` connections in each region. @returns their median time, and the further ballots. */
export async function overload(cluster: Cluster, perRegion: number): Promise<Pick<Slowed, "afterMs" | "rounds">> {
  const gateway = cluster.regions[0]?.url ?? "";
  const body = Buffer.alloc(256 * 1024, "x");
  const put = async (url: string): Promise<number> => {
    const began = performance.now();
    await (await fetch(url, { method: "PUT", body })).arrayBuffer();
    return performance.now() - began;
  };
  for (const { url } of cluster.regions) await put(`${url}/kv/first`);
  const round = highestRound(await statusOf(gateway));
  const until = performance.now() + slowForMs;
  const took: number[] = [];
  const client = async (url: string): Promise<void> => {
    while (performance.now() < until) took.push(await put(url));
  };
  const urls = cluster.regions.flatMap(({ url }) => Array.from({ length: perRegion }, (_, at) => `${url}/kv/${at}`));
  await Promise.all(urls.map(client));
  return { afterMs: median(took), rounds: highestRound(await statusOf(gateway)) - round };
}
