/** A rate limit across three region processes, while its leader is killed. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Synod, SynodError } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { leaderAt, urlOf } from "../../support/processes/gateway.ts";

const regions = ["wnam", "enam", "weur"] as const;
const options = { limit: 50, per: 3600 };

it("[K11] 200 clients in three regions get at most 50 permits while the leader is killed", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-rate-limits-"));
  const cluster = await startCluster({ dataDir: directory });
  onTestFinished(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const clientIn = (region: string): Synod => new Synod(urlOf(cluster, region), { timeout: 120 });
  await clientIn("wnam").limit("warm-up", options);
  const leader = await leaderAt(urlOf(cluster, "wnam"));
  const survivor = regions.find((region) => region !== leader) ?? "";
  const clients = Array.from({ length: 200 }, (_, at) => {
    const region = regions[at % regions.length] ?? "";
    return { region, synod: clientIn(region) };
  });

  let allowed = 0;
  let killed: Promise<void> | undefined;
  async function kill(): Promise<void> {
    await cluster.kill(leader, "SIGKILL");
    for (const { region, synod } of clients) if (region === leader) synod.close();
  }
  /** @returns the result of the client's last call, which is a refusal unless its region was killed. */
  async function takeAll({ region, synod }: (typeof clients)[number]): Promise<boolean> {
    try {
      while ((await synod.limit("credits", options)).allowed) {
        allowed += 1;
        if (allowed === 10) killed = kill();
      }
      return true;
    } catch (error) {
      if (region === leader && SynodError.is(error)) return false;
      throw error;
    }
  }
  // Only 15 clients begin before the kill, so that permits are left for the next leader. Their calls are under way then.
  const first = clients.slice(0, 15).map(takeAll);
  await expect.poll(() => allowed, { interval: 1, timeout: 120_000 }).toBeGreaterThanOrEqual(10);
  const refused = await Promise.all([...first, ...clients.slice(15).map(takeAll)]);
  await killed;

  expect(allowed).toBeLessThanOrEqual(50);
  expect(refused.filter(Boolean).length).toBeGreaterThanOrEqual(133);
  expect(await clientIn(survivor).peekLimit("credits", options)).toMatchObject({ allowed: false, remaining: 0 });
  await cluster.restart(leader);
  expect(await clientIn(leader).limit("credits", options)).toMatchObject({ allowed: false });
  console.log(`rate limits: ${allowed} of 50 permits reached their clients`);
}, 300_000);
