/** Starts Synod as users do, with the three processes of `npm run cluster`, or the one of `npm start`. */
import { randomUUID } from "node:crypto";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type * as Launcher from "../../src/launcher/single.ts";
import { leaderAt } from "../../test/support/processes/gateway.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";

const ownCheckout = join(import.meta.dirname, "../..");

/** @param root the checkout to run. The default is this one. */
export async function startSynodProcess(resources: Resources, root = ownCheckout): Promise<System> {
  const { startSingle } = (await import(resolve(root, "src/launcher/single.ts"))) as typeof Launcher;
  const log = (line: string): void => resources.log.add(line);
  const single = await startSingle({ dataDir: resources.subdirectory(randomUUID()), port: 0, log });
  resources.add(single.stop);
  await fetch(`${single.url}/kv/bench`, { method: "PUT", body: "hello" });
  const runtime = {
    role: "runtime",
    // The launcher replaces a runtime that has run out of file descriptors.
    get pid(): number {
      return single.pid;
    },
  };
  return { name: "Synod", language: "synod", gateways: [single.url], roots: [runtime] };
}

/**
 * @param root the checkout to run. The default is this one.
 * @param flags further flags of `npm run cluster`.
 */
export async function startSynodCluster(
  resources: Resources,
  root = ownCheckout,
  flags: readonly string[] = [],
): Promise<System> {
  const args = [join(root, "scripts/cluster.ts"), "--base-port", "0", "--data", resources.subdirectory(randomUUID())];
  const env = { ...process.env, SYNOD_TOKEN: undefined };
  const child = resources.spawn(process.execPath, [...args, ...flags], ["ignore", "pipe", "pipe"], "SIGINT", env);
  resources.log.follow(child.stderr);
  if (child.stdout === null || child.pid === undefined) throw new Error("the cluster has no output");
  const regions: { readonly region: string; readonly url: string; readonly pid: number }[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    const said = JSON.parse(line) as (typeof regions)[number] | { readonly ready: true };
    if ("ready" in said) break;
    regions.push(said);
  }
  if (regions.length === 0) throw new Error("the cluster has ended");
  child.stdout.resume();
  const gateways = regions.map(({ url }) => url);
  const first = gateways[0] ?? "";
  // The region of the first write leads.
  await fetch(`${first}/kv/bench`, { method: "PUT", body: "hello" });
  await leaderAt(first);
  const roots = [{ role: "launcher", pid: child.pid }, ...regions.map(({ region, pid }) => ({ role: region, pid }))];
  return { name: "Synod", language: "synod", gateways, roots };
}
