/** The services `Maintenance` and `Cluster`, and etcd's version and health routes. */
import type { Consistency } from "../../../src/replica/messages.ts";
import { byteString } from "../../../src/support/bytes.ts";
import { Hash } from "../../../src/support/hash.ts";
import { limits } from "../../../src/support/limits.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { replicaLocation, replicaStatuses } from "../../replica-client/objects.ts";
import { read, readRevision } from "../../replica-client/reads.ts";
import { RecentResults } from "../../isolate/recent-results.ts";
import { memoryPart, pause, type RequestContext } from "../../context.ts";
import { clusterId, header, memberId, message, raftTerm, regionIn } from "./responses.ts";
import type { EtcdCall } from "./calls.ts";
import { failing } from "./errors.ts";
import type { Enumeration, Message } from "./message.ts";
import { actingAs, isDenial } from "../../http/permissions/permit.ts";
import { anonymous, system } from "../../http/permissions/principal.ts";
import { regionsOf, replicasOf } from "../../replica-client/current-regions.ts";

/** The etcd version that this API implements. Clients choose their paths by it. */
export const versions = { etcdserver: "3.4.23", etcdcluster: "3.4.0" };

export async function status({ context }: EtcdCall): Promise<object> {
  const answers = await replicaStatuses(context);
  const found = answers.filter((one) => one !== null);
  const nearest = replicasOf(context)
    .map((region) => found.find((one) => one.region === region))
    .find((one) => one !== undefined);
  if (nearest === undefined) throw failing.timedOut();
  // A replica that was cut off may still claim to lead. The one that has applied more of the log is the leader.
  const bytes = (await replicaLocation(context, nearest.region))?.databaseBytes ?? null;
  const leader = found.filter(({ leading }) => leading).toSorted((a, b) => b.applied - a.applied)[0];
  return message({
    header: header(context, nearest.region, nearest.revision),
    version: versions.etcdserver,
    dbSize: bytes === null ? null : String(bytes),
    leader: leader === undefined ? null : memberId(context, leader.region),
    raftIndex: String(Math.max(...found.map(({ applied }) => applied))),
    raftTerm,
    raftAppliedIndex: String(nearest.applied),
  });
}

/** A hash of the clients' keys, read page by page. It ignores the times of leases: renewals make no revision. */
export async function hash({ context }: EtcdCall): Promise<object> {
  const query = { type: "list", prefix: userKey(new Uint8Array(0)), limit: limits.requests.pageKeys } as const;
  let page = await read(context, { type: "local", maxAgeMs: null }, { ...query, after: null, revision: null }, "page");
  const { revision, headers } = page;
  const sum = new Hash();
  for (;;) {
    const { entries, more } = page.result;
    for (const one of entries)
      sum.add(one.key, one.createRevision, one.modRevision, one.version, one.lease ?? 0, byteString(one.value));
    if (!more) break;
    // The pause lets a local runtime serve other requests between two pages.
    await pause(context, 0);
    const after = entries.at(-1)?.key ?? null;
    page = await read(context, { type: "session", atLeast: revision }, { ...query, after, revision }, "page");
  }
  return message({
    header: header(context, regionIn(headers), revision),
    hash: Number.parseInt(sum.hex().slice(0, 8), 16),
  });
}

/** `hash` under its name in etcd 3.5. Past revisions are refused: replicas keep different amounts of history. */
export async function hashKeys(call: EtcdCall, from: Message): Promise<object> {
  const at = from.count("revision");
  const answer = await hash(call);
  const { revision } = (answer as { readonly header: { readonly revision?: string } }).header;
  if (at > 0 && String(at) !== revision) throw failing.unsupported("the hash of a past revision");
  return answer;
}

const alarmActions: Enumeration = {
  name: "etcdserverpb.AlarmRequest_AlarmAction",
  values: ["GET", "ACTIVATE", "DEACTIVATE"],
};
const alarmTypes: Enumeration = { name: "etcdserverpb.AlarmType", values: ["NONE", "NOSPACE", "CORRUPT"] };

/** Synod has no alarms. */
export async function alarm(_: EtcdCall, from: Message): Promise<object> {
  const action = from.choice("action", alarmActions);
  from.uint64("memberID");
  from.choice("alarm", alarmTypes);
  if (action === 1) throw failing.unsupported("raising an alarm");
  return {};
}

/** One member for each region. All have the address of this gateway. */
export async function members({ context, url }: EtcdCall): Promise<object> {
  const { origin, pathname } = new URL(url);
  const here = `${origin}${/^\/ns\/[^/]+/.exec(pathname)?.[0] ?? ""}`;
  return {
    header: message({
      cluster_id: clusterId(context),
      member_id: memberId(context, context.regions[0] ?? ""),
      raft_term: raftTerm,
    }),
    members: regionsOf(context).map((region) => ({
      ID: memberId(context, region),
      name: region,
      peerURLs: [here],
      clientURLs: [here],
    })),
  };
}

const recentProbesOf = memoryPart(() => new RecentResults<boolean>(limits.gateway.healthReusedMs));

/** The namespace is healthy if a read succeeds. Z32: callers without a token share a recent result. */
export async function isHealthy(
  { context }: Pick<EtcdCall, "context">,
  consistency: Consistency = { type: "linearizable" },
): Promise<boolean> {
  if (context.principal !== anonymous) return canRead(context, consistency);
  return recentProbesOf(context).get(context, consistency.type, async () =>
    canRead(actingAs(context, system), consistency),
  );
}

async function canRead(context: RequestContext, consistency: Consistency): Promise<boolean> {
  try {
    await readRevision(context, consistency);
    return true;
  } catch (error) {
    if (isDenial(error)) throw error;
    return false;
  }
}
