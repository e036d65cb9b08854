/** The clusters of `npm run bench -- outage`. Each has one hang at a time. */
import { randomUUID } from "node:crypto";
import { Synod } from "../../src/client/index.ts";
import { checkRoundTrips } from "../../src/launcher/links/round-trips.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { leaderAt, pause, urlOf } from "../../test/support/processes/gateway.ts";
import { control, startControlled } from "../servers/controlled.ts";
import { startDistantEtcd } from "../servers/etcd.ts";
import { etcdCalls, synodCalls, type Call, type CallName } from "./calls.ts";

export const regions = ["wnam", "enam", "weur"] as const;
const rtt = { "wnam-enam": 60, "enam-weur": 80, "wnam-weur": 100 };

/** Cloudflare evicts an object after 10 s without a request. */
const idleMs = 11_000;

export interface Target {
  /** Begins anew, with the leader in this region. */
  readonly lead: (region: string) => Promise<void>;
  readonly leader: (askedRegion: string) => Promise<string>;
  readonly open: (call: CallName, region: string, closed: AbortSignal) => Promise<Call>;
  /** Stops or continues all processes of a region. */
  readonly signal: (region: string, signal: "SIGSTOP" | "SIGCONT") => unknown;
  /** These two exist only in Synod. */
  readonly replica?: (region: string, action: "hang" | "resume") => Promise<unknown>;
  readonly sleep?: () => Promise<void>;
}

/** Each hang gets a new namespace, of which no gateway remembers anything. Its first writer leads it. */
export async function startSynodTarget(resources: Resources): Promise<Target> {
  const cluster = await startControlled(resources, { regions, rtt });
  let namespace = "";
  return {
    async lead(region) {
      namespace = randomUUID();
      await new Synod(urlOf(cluster, region), { namespace }).put("first", "");
    },
    leader: async (region) => leaderAt(`${urlOf(cluster, region)}/ns/${namespace}`),
    async open(call, region, closed) {
      const synod = new Synod(urlOf(cluster, region), { namespace });
      closed.addEventListener("abort", () => synod.close());
      return synodCalls[call](synod, randomUUID(), closed);
    },
    signal: async (region, signal) => cluster.kill(region, signal),
    replica: async (region, action) => control(urlOf(cluster, region), action, namespace),
    async sleep() {
      await pause(idleMs);
      await Promise.all(cluster.regions.map(async ({ url }) => control(url, "evict", namespace)));
    },
  };
}

/** etcd has its default timeouts: a heartbeat every 100 ms, and an election after 1 to 2 s without one. */
export async function startEtcdTarget(resources: Resources): Promise<Target> {
  const etcd = await startDistantEtcd(resources, regions, checkRoundTrips(rtt, regions));
  const open: Target["open"] = async (call, region, closed) =>
    etcdCalls[call]?.(etcd.url(region), randomUUID(), closed) ?? Promise.reject(new Error(`etcd has no ${call}`));
  return { ...etcd, open };
}
