/**
 * Starts members of Debian's etcd with default settings: on disk, synced before each acknowledgement, with the
 * JSON gateway. The caller's `Resources` stop them.
 */
import { findPort } from "../../../src/launcher/ports.ts";
import { eventually } from "../processes/gateway.ts";
import type { Resources } from "./resources.ts";
import type { System } from "./system.ts";

interface Options {
  readonly names?: readonly string[];
  /** @returns the port at which the others reach the member that listens at `port`. */
  readonly advertise?: (name: string, port: number) => Promise<number>;
  readonly flags?: Readonly<Record<string, number>>;
}

const urlAt = (port: number): string => `http://127.0.0.1:${port}`;

export async function startEtcdMembers(resources: Resources, options: Options = {}): Promise<System> {
  const members: Readonly<Record<"name" | "url" | "peers" | "advertised", string>>[] = [];
  for (const name of options.names ?? ["member1", "member2", "member3"]) {
    const [client, peer] = [await findPort(), await findPort()];
    const advertised = urlAt((await options.advertise?.(name, peer)) ?? peer);
    members.push({ name, url: urlAt(client), peers: urlAt(peer), advertised });
  }
  const roots = members.map(({ name, url, peers, advertised }) => {
    const flags = {
      name,
      "data-dir": resources.subdirectory(`etcd-${name}-${new URL(url).port}`),
      "listen-client-urls": url,
      "advertise-client-urls": url,
      "listen-peer-urls": peers,
      "initial-advertise-peer-urls": advertised,
      "initial-cluster": members.map((one) => `${one.name}=${one.advertised}`).join(","),
      "log-level": "error",
      logger: "zap",
      ...options.flags,
    };
    const given = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const { pid } = resources.spawn("etcd", given, "ignore", "SIGKILL");
    return { role: name, pid: pid ?? 0 };
  });
  for (const { name, url } of members) {
    await eventually(`etcd's ${name}`, async () => ((await fetch(`${url}/health`)).ok ? true : null));
  }
  return { name: "etcd", language: "etcd", gateways: members.map(({ url }) => url), roots };
}
