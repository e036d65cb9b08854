/**
 * Starts Synod as users do: `npm run cluster` with three processes. Called by `bench/main.ts`,
 * whose `Resources` stop it.
 */
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { leaderAt } from "../../test/support/processes/gateway.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";

const script = (name: string): string => fileURLToPath(new URL(`../../scripts/${name}.ts`, import.meta.url));

/** @param root the checkout to run. The default is this one. @param token the root token, if the cluster asks for one. */
export async function startSynodCluster(resources: Resources, root?: string, token?: string): Promise<System> {
  const started = root === undefined ? script("cluster") : join(root, "scripts", "cluster.ts");
  // Without `--data` it keeps its data in a directory of its own, which it removes.
  const flags = [
    "--base-port",
    "0",
    ...(root === undefined
      ? ["--data", resources.subdirectory(token === undefined ? "cluster" : "closed-cluster")]
      : []),
  ];
  const env = { ...process.env, SYNOD_TOKEN: token };
  // A cluster that asks for tokens prints an audit line for each write.
  const errors = token === undefined ? "pipe" : "ignore";
  const child = resources.spawn(process.execPath, [started, ...flags], ["ignore", "pipe", errors], "SIGINT", env);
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
  if (token === undefined) {
    await fetch(`${first}/kv/bench`, { method: "PUT", body: "hello" });
    await leaderAt(first);
  }
  const roots = [{ role: "launcher", pid: child.pid }, ...regions.map(({ region, pid }) => ({ role: region, pid }))];
  return { name: "Synod", language: "synod", gateways, roots };
}
