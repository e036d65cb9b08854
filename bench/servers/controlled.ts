/** Starts three region processes with the Worker of `bench/worker`, and calls its additional routes. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { startCluster, type Cluster, type ClusterOptions } from "../../src/launcher/cluster.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { ask } from "../../test/support/processes/gateway.ts";

export async function startControlled(resources: Resources, options: ClusterOptions): Promise<Cluster> {
  const entry = join(import.meta.dirname, "../worker/entry.ts");
  const cluster = await startCluster({ ...options, entry, dataDir: resources.subdirectory(randomUUID()) });
  resources.add(cluster.stop);
  return cluster;
}

/** @returns the bytes that the region's replicas have received from gateways so far. */
export async function control(
  gateway: string,
  action: "hang" | "resume" | "evict" | "count",
  namespace = "default",
): Promise<number> {
  const response = await ask(`${gateway}/bench/${action}?${namespace}`);
  return ((await response.json()) as { readonly receivedBytes: number }).receivedBytes;
}
