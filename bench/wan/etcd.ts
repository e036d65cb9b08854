/**
 * Starts members of Debian's etcd behind the delays of `peer-proxies.ts`. Clients connect directly to their
 * region's member. Timeouts follow etcd's tuning guide: about one round trip for heartbeats, and ten for elections.
 * Used by `npm run bench -- latency` and `npm run bench -- takeover`.
 */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RoundTrips } from "../../src/launcher/links/round-trips.ts";
import { findPort } from "../../src/launcher/ports.ts";
import { Keeper } from "../../src/launcher/keeper-client.ts";
import { eventually } from "../../test/support/processes/gateway.ts";
import { PeerProxies } from "./peer-proxies.ts";

export const heartbeatMs = 300;
export const electionMs = 3_000;

interface Member {
  readonly region: string;
  readonly url: string;
  readonly peerPort: number;
  readonly proxyPort: number;
}

export interface EtcdCluster {
  readonly proxies: PeerProxies;
  url(region: string): string;
  /** The region whose member leads. */
  leader(): Promise<string>;
  /** Hands leadership over, and waits until all members know. */
  lead(region: string): Promise<void>;
  kill(region: string, signal: NodeJS.Signals): void;
  stop(): Promise<void>;
}

/** @returns the version, or null where etcd is not installed. */
export function installedEtcd(): string | null {
  const { stdout, error } = spawnSync("etcd", ["--version"], { encoding: "utf8" });
  return error === undefined ? (/etcd Version: (\S+)/.exec(stdout)?.[1] ?? null) : null;
}

interface Timeouts {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

export async function startEtcdCluster(
  regions: readonly string[],
  roundTrips: RoundTrips,
  timeouts: Timeouts = { heartbeatMs, electionMs },
): Promise<EtcdCluster> {
  const directory = mkdtempSync(join(tmpdir(), "synod-wan-etcd-"));
  const proxies = new PeerProxies(roundTrips);
  const undo: (() => void | Promise<void>)[] = [() => rmSync(directory, { recursive: true, force: true })];
  let stopping: Promise<void> | undefined;
  const undoAll = async (): Promise<void> => {
    for (let step = undo.pop(); step !== undefined; step = undo.pop()) await step();
  };
  const stop = async (): Promise<void> => (stopping ??= undoAll());
  try {
    const keeper = await Keeper.lock(join(directory, "lock"), directory);
    undo.push(() => keeper.release());
    undo.push(() => proxies.close());
    const members: Member[] = [];
    for (const region of regions) {
      const [clientPort, peerPort] = [await findPort(), await findPort()];
      const proxyPort = await proxies.listen(region, peerPort);
      members.push({ region, url: `http://127.0.0.1:${clientPort}`, peerPort, proxyPort });
    }
    const children = new Map<string, ChildProcess>();
    for (const member of members) {
      const { child, end } = launch(member, members, directory, keeper, timeouts);
      children.set(member.region, child);
      undo.push(end);
    }
    const kill = (region: string, signal: NodeJS.Signals): void => void children.get(region)?.kill(signal);
    const url = (region: string): string => members.find((one) => one.region === region)?.url ?? "";
    for (const member of members) {
      await eventually(`etcd in ${member.region}`, async () => ((await status(member.url)) === null ? null : true));
    }
    const ids = new Map((await memberIds(members[0]?.url ?? "")).map(({ name, ID }) => [name, ID]));
    proxies.delay(new Map([...ids].map(([region, id]) => [BigInt(id).toString(16), region])));
    const leaderSeenBy = async (member: Member): Promise<string | null> => {
      const leader = (await status(member.url))?.leader;
      return members.find(({ region }) => ids.get(region) === leader)?.region ?? null;
    };
    const allMembersSee = async (region?: string): Promise<string> =>
      eventually(`one leader of etcd${region === undefined ? "" : ` in ${region}`}`, async () => {
        const seen = new Set(await Promise.all(members.map(leaderSeenBy)));
        const [leader = null] = seen;
        return seen.size === 1 && leader !== null && (region ?? leader) === leader ? leader : null;
      });
    const lead = async (region: string): Promise<void> => {
      const leader = await allMembersSee();
      if (leader === region) return;
      await post(`${url(leader)}/v3/maintenance/transfer-leadership`, { targetID: ids.get(region) });
      await allMembersSee(region);
    };
    return { proxies, url, leader: () => allMembersSee(), lead, kill, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** @returns the member's process, and a function that stops it. */
function launch(
  member: Member,
  members: readonly Member[],
  directory: string,
  keeper: Keeper,
  timeouts: Timeouts,
): { readonly child: ChildProcess; readonly end: () => Promise<void> } {
  const data = join(directory, member.region);
  mkdirSync(data, { mode: 0o700 });
  const advertised = (one: Member): string => `http://127.0.0.1:${one.proxyPort}`;
  const flags = {
    name: member.region,
    "data-dir": data,
    "listen-client-urls": member.url,
    "advertise-client-urls": member.url,
    "listen-peer-urls": `http://127.0.0.1:${member.peerPort}`,
    "initial-advertise-peer-urls": advertised(member),
    "initial-cluster": members.map((one) => `${one.region}=${advertised(one)}`).join(","),
    "heartbeat-interval": timeouts.heartbeatMs,
    "election-timeout": timeouts.electionMs,
    "log-level": "error",
    logger: "zap",
  };
  const given = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn("etcd", given, { stdio: "ignore", detached: true });
  // A failed start is detected when the member does not answer.
  child.on("error", () => undefined);
  const { pid } = child;
  if (pid === undefined) throw new Error("etcd cannot be started");
  keeper.keep(pid);
  const ended = once(child, "close").then(() => keeper.forget(pid));
  const end = async (): Promise<void> => {
    child.kill("SIGKILL");
    await ended;
  };
  return { child, end };
}

async function post(url: string, body: unknown): Promise<unknown> {
  const response = await fetch(url, {
    method: "POST",
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000),
  });
  const said: unknown = await response.json();
  if (!response.ok) throw new Error(`${url}: ${response.status} ${JSON.stringify(said)}`);
  return said;
}

const status = async (url: string): Promise<{ readonly leader?: string } | null> =>
  post(`${url}/v3/maintenance/status`, {})
    .then((said) => said as { readonly leader?: string })
    .catch(() => null);

const memberIds = async (url: string): Promise<readonly { readonly name: string; readonly ID: string }[]> =>
  ((await post(`${url}/v3/cluster/member/list`, {})) as { members: { name: string; ID: string }[] }).members;
