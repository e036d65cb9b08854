/** Starts three servers of Consul on loopback, with their data on disk. The caller's `Resources` stop them. */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { findPort } from "../../src/launcher/ports.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { eventually } from "../../test/support/processes/gateway.ts";

/** @returns the name with the version, or null if Consul is not on the PATH. */
export function installedConsul(): string | null {
  const { stdout, error } = spawnSync("consul", ["version"], { encoding: "utf8" });
  return error === undefined ? `Consul ${/Consul v?(\S+)/.exec(stdout)?.[1]}` : null;
}

export async function startConsulServers(resources: Resources): Promise<Omit<System, "language">> {
  const servers: Readonly<Record<"http" | "server" | "serf_lan", number>>[] = [];
  while (servers.length < 3)
    servers.push({ http: await findPort(), server: await findPort(), serf_lan: await findPort() });
  const roots = servers.map((ports, at) => {
    const name = `consul${at}`;
    const config = {
      server: true,
      node_name: name,
      data_dir: resources.subdirectory(name),
      bootstrap_expect: servers.length,
      retry_join: servers.map((one) => `127.0.0.1:${one.serf_lan}`),
      retry_interval: "1s",
      // By default, Consul listens on all interfaces, and asks its maker's server for updates.
      bind_addr: "127.0.0.1",
      client_addr: "127.0.0.1",
      disable_update_check: true,
      ports: { ...ports, serf_wan: -1, dns: -1, grpc: -1 },
    };
    const file = join(resources.directory, `${name}.json`);
    writeFileSync(file, JSON.stringify(config));
    const { pid } = resources.spawn("consul", ["agent", "-config-file", file], "ignore", "SIGKILL");
    return { role: name, pid: pid ?? 0 };
  });
  const gateways = servers.map(({ http }) => `http://127.0.0.1:${http}`);
  for (const url of gateways) {
    await eventually("Consul's leader", async () =>
      (await fetch(`${url}/v1/catalog/nodes?consistent`)).ok ? true : null,
    );
  }
  return { name: "Consul", gateways, roots };
}
