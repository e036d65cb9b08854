/** A region whose process hangs without ending, as by swapping: it costs the others no more than one that is down. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { eventually, leaderAt, put, urlOf } from "../../support/processes/gateway.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-hung-"));
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ dataDir: directory, links: false });
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
});

const processOf = (region: string): number => {
  const pid = cluster.regions.find((one) => one.region === region)?.pid;
  if (pid === undefined) throw new Error(`no region ${region}`);
  return pid;
};

/** What a region's process holds in memory, in MiB. */
const residentMiB = (region: string): number =>
  Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${processOf(region)}/status`, "utf8"))?.[1]) / 1024;

it("the leader's memory stays bounded while a follower is stopped, and the follower catches up", async () => {
  const [gateway] = cluster.regions;
  expect((await put(`${gateway?.url}/kv/founded`, "yes")).status).toBe(201);
  const leader = await leaderAt(gateway?.url ?? "");
  const hung = cluster.regions.find(({ region }) => region !== leader)?.region ?? "";
  process.kill(processOf(hung), "SIGSTOP");
  try {
    const value = "x".repeat(500_000);
    /** The lowest memory during 80 writes, or the first one below `enough`. One reading can include 100 MiB of garbage. */
    const lowestMiB = async (enough = 0): Promise<number> => {
      let lowest = Infinity;
      for (let write = 0; write < 80 && lowest > enough; write += 1) {
        expect((await put(`${urlOf(cluster, leader)}/kv/large`, value)).ok).toBe(true);
        lowest = Math.min(lowest, residentMiB(leader));
      }
      return lowest;
    };
    // The first writes fill the buffers that have a limit.
    await lowestMiB();
    const before = await lowestMiB();
    // Each round writes 40 MB, which go to the acceptor and to the replica. A late garbage collection gets more rounds.
    let rounds = 1;
    const allowedMiB = (): number => before + 20 * rounds;
    while (rounds <= 6 && (await lowestMiB(allowedMiB())) > allowedMiB()) rounds += 1;
    expect(rounds, "memory grows with each write").toBeLessThanOrEqual(6);
  } finally {
    process.kill(processOf(hung), "SIGCONT");
  }
  await eventually("a write through the region that hung", async () =>
    (await put(`${urlOf(cluster, hung)}/kv/back`, "yes")).ok ? true : null,
  );
});
