/** Starts members of etcd behind the delays of `peer-proxies.ts`. Clients connect directly to their region's member. */
import { spawnSync } from "node:child_process";
import type { RoundTrips } from "../../src/launcher/links/round-trips.ts";
import { CommandError } from "../../src/program/errors.ts";
import { startEtcdMembers } from "../../test/support/measuring/etcd.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { eventually } from "../../test/support/processes/gateway.ts";
import { PeerProxies } from "./peer-proxies.ts";

interface DistantEtcd {
  readonly url: (region: string) => string;
  /** The region whose member leads, once all members agree. */
  readonly leader: () => Promise<string>;
  /** Hands the leadership over, and waits until all members know. */
  readonly lead: (region: string) => Promise<void>;
  readonly signal: (region: string, signal: NodeJS.Signals) => void;
}

/** @returns the name with the version. @throws {CommandError} if etcd is not installed. */
export function installedEtcd(): string {
  const { stdout, error } = spawnSync("etcd", ["--version"], { encoding: "utf8" });
  if (error !== undefined) throw new CommandError("etcd is missing: apt-get install etcd-server");
  return `etcd ${/etcd Version: (\S+)/.exec(stdout)?.[1]}`;
}

export const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** Calls etcd's JSON gateway. @param path what follows `/v3/`. */
export async function askEtcd<Reply>(url: string, path: string, body: object, timeoutMs = 10_000): Promise<Reply> {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}/v3/${path}: ${response.status} ${text}`);
  return JSON.parse(text) as Reply;
}

/** The ids of a member and of its leader. */
async function memberAt(url: string): Promise<{ readonly id: string; readonly leader?: string }> {
  const status = await askEtcd<{ header: { member_id: string }; leader: string }>(url, "maintenance/status", {});
  return { id: status.header.member_id, leader: status.leader };
}

/** @returns the URL of the member that leads. */
export async function leaderOf({ gateways }: System): Promise<string> {
  const members = await Promise.all(gateways.map(memberAt));
  return (
    gateways[members.findIndex(({ id, leader }) => id === leader)] ?? Promise.reject(new Error("etcd has no leader"))
  );
}

/** @param flags further flags of each member. */
export async function startDistantEtcd(
  resources: Resources,
  regions: readonly string[],
  roundTrips: RoundTrips,
  flags: Readonly<Record<string, number>> = {},
): Promise<DistantEtcd> {
  const proxies = new PeerProxies(roundTrips);
  resources.add(() => proxies.close());
  const advertise = async (region: string, port: number): Promise<number> => proxies.listen(region, port);
  const { gateways, roots } = await startEtcdMembers(resources, { names: regions, advertise, flags });
  const ids = (await Promise.all(gateways.map(memberAt))).map(({ id }) => id);
  proxies.delay(new Map(ids.map((id, at) => [BigInt(id).toString(16), regions[at] ?? ""])));
  const url = (region: string): string => gateways[regions.indexOf(region)] ?? "";
  const leader = async (): Promise<string> =>
    eventually("one leader of etcd", async () => {
      const [id = "", ...others] = new Set((await Promise.all(gateways.map(memberAt))).map((one) => one.leader));
      return others.length === 0 ? (regions[ids.indexOf(id)] ?? null) : null;
    });
  const lead = async (region: string): Promise<void> =>
    eventually(`etcd's leader in ${region}`, async () => {
      const current = await leader();
      if (current === region) return undefined;
      await askEtcd(url(current), "maintenance/transfer-leadership", { targetID: ids[regions.indexOf(region)] });
      return null;
    });
  const signal = (region: string, name: NodeJS.Signals): void => {
    for (const { role, pid } of roots) if (role === region) process.kill(pid, name);
  };
  return { url, leader, lead, signal };
}
