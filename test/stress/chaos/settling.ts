/**
 * Checks that the cluster recovers by itself within a bound after the faults. Then reads every key linearizably in
 * every region, so that the checks detect lost writes.
 */
import type { Cluster } from "../../../src/launcher/cluster.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { ask, eventually, put } from "../../support/processes/gateway.ts";
import { converged } from "../../support/processes/survivors.ts";
import { Choice } from "./clients/choice.ts";
import { service } from "./clients/instance-client.ts";
import type { Group } from "./clients/key-pool.ts";
import { readGroup } from "./clients/reading.ts";
import { finding, type Finding } from "./judge/finding.ts";
import type { Recording } from "./recording.ts";

/** Includes the expiry of the last leases. Synod needs only seconds, but the machine may be busy. */
const boundMs = 60_000;

export async function settle(
  cluster: Cluster,
  recording: Recording,
  groups: readonly Group[],
): Promise<readonly Finding[]> {
  const { regions } = cluster;
  const gateways = new Map(regions.map(({ region, url }) => [region, url]));
  const [answered, equal, gone] = await Promise.all([
    Promise.all(regions.map(async ({ region, url }) => complaint(region, async () => answers(url)))),
    complaint("", async () => converged(cluster, regions[0]?.region ?? "", boundMs)),
    Promise.all(regions.map(async ({ region, url }) => complaint(region, async () => untilNoInstances(url)))),
  ]);
  const readings = regions.map(async ({ region }) => {
    const router = { gateways, choice: new Choice(seededRandom(0), [region]), recording };
    const complaints: string[] = [];
    for (const group of groups) {
      const level = { consistency: "linearizable", atLeast: null } as const;
      const call = await readGroup(router, `finally in ${region}`, group, level);
      if (call === null) complaints.push(`${region} did not answer a listing of ${group.prefix}`);
      else recording.reads.push(call);
    }
    return complaints;
  });
  const unread = (await Promise.all(readings)).flat();
  const within = `within ${boundMs / 1_000} s of calm`;
  return [
    finding(`every region writes and reads again ${within}`, regions.length, answered.flat()),
    finding(`all replicas hold the same ${within} (L2)`, regions.length, equal),
    finding("every key can be read in every region", groups.length * regions.length, unread),
    finding(`instances that fell silent are gone ${within} (E1)`, regions.length, gone.flat()),
  ];
}

async function complaint(where: string, attempt: () => Promise<unknown>): Promise<readonly string[]> {
  try {
    await attempt();
    return [];
  } catch (error) {
    const { message, cause } = error as Error;
    return [`${where} ${message}${cause instanceof Error ? `: ${cause.message}` : ""}`.trim()];
  }
}

async function answers(url: string): Promise<void> {
  await eventually(
    `a write and a read at ${url}`,
    async () => {
      const [write, read] = [await put(`${url}/kv/calm`, "calm"), await ask(`${url}/kv/calm`)];
      await Promise.all([write.body?.cancel(), read.body?.cancel()]);
      return write.ok && read.ok ? true : null;
    },
    boundMs,
  );
}

async function untilNoInstances(url: string): Promise<void> {
  await eventually(
    `a service without instances at ${url}`,
    async () => {
      const response = await ask(`${url}/services/${service}`);
      const said = (await response.json()) as { readonly instances?: readonly unknown[] };
      return response.ok && said.instances?.length === 0 ? true : null;
    },
    boundMs,
  );
}
