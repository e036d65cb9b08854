/**
 * E4, E6: episodes in which holders die while alarms are late or given up, or live while Synod is down. The times are those
 * of SPEC, not Synod's limits.
 */
import { violated } from "../violated.ts";
import type { Cluster } from "../cluster.ts";
import { acquire, keepRenewing, kindsFor, type Kind, type Owner } from "./owners.ts";
import type { Stage } from "./stage.ts";

export interface Holder {
  readonly kind: Kind;
  /** In seconds. */
  readonly ttl: number;
}

export function drawHolder({ world }: Stage, ttls: readonly number[] = [1, 2, 3, 6, 10, 21, 40]): Holder {
  const ttl = world.pick(ttls);
  return { kind: world.pick(kindsFor(ttl)), ttl };
}

async function expectEnd(stage: Stage, owner: Owner, by: number, rule: string, situation: string): Promise<void> {
  const isGone = await stage.passUntil(() => stage.lease(owner.lease) === null, by - stage.world.now);
  const afterMs = stage.world.now - owner.grantedAt;
  if (!isGone)
    violated(rule, `${owner.name} with a ttl of ${owner.ttlMs} ms is alive after ${afterMs} ms, ${situation}`);
  if (stage.gracesOf(owner.lease, owner.slot) > 0) stage.world.count("grace-checked");
  stage.repairAlarms();
}

/** Keeps the replica of a region in use. @returns a function that ends this. */
type Use = (stage: Stage, region: string) => () => void;

const polling =
  (path: string): Use =>
  (stage, region) => {
    const { world } = stage;
    let isUsed = true;
    const ask = (): void => {
      if (isUsed) stage.send(region, { method: "GET", path }, () => world.after(world.between(300, 3_000), ask));
    };
    ask();
    return () => {
      isUsed = false;
    };
  };

const watching: Use = ({ cluster }, region) => {
  const hangUp = new AbortController();
  const request = new Request("http://synod/watch?prefix=none", { signal: hangUp.signal });
  cluster.gateway(region).follow(request, () => undefined);
  return () => {
    hangUp.abort();
    // This keeps `request` reachable. Node does not propagate the abort to a garbage-collected request.
    if (!request.signal.aborted) throw new Error("the watch has not ended");
  };
};

export const uses = {
  reads: polling("/kv?prefix=none"),
  "local reads": polling("/kv?prefix=none&consistency=local"),
  "a watch": watching,
} as const;

/** A late alarm is no outage while a replica serves requests. */
export async function deathWhileServing(
  stage: Stage,
  { kind, ttl }: Holder,
  lateMs: number,
  use: keyof typeof uses,
): Promise<void> {
  const { world, cluster } = stage;
  for (const { alarm } of stage.replicas) alarm.lateMs = [lateMs, lateMs];
  const region = world.pick(cluster.regions);
  // A watch may fail while the namespace is being initialized.
  await stage.call({ method: "PUT", path: "/kv/used", body: {} });
  const stop = uses[use](stage, region);
  const owner = await acquire(stage, kind, ttl);
  const situation = `with alarms ${lateMs} ms late and ${use} in ${region}`;
  await expectEnd(stage, owner, owner.grantedAt + owner.ttlMs + 5_000, "E4", situation);
  if (stage.gracesOf(owner.lease, owner.slot) > 0) violated("E4", `${owner.name} got a grace ${situation}`);
  stop();
  world.count("death-while-serving");
}

/** No sequence of late alarms keeps the lease beyond the bound, although replicas forget all that is not stored. */
export async function deathWhileIdle(stage: Stage, { kind, ttl }: Holder, lateMs: number): Promise<void> {
  const { world } = stage;
  const leastMs = world.pick([0, lateMs]);
  for (const { alarm } of stage.replicas) alarm.lateMs = [leastMs, lateMs];
  const owner = await acquire(stage, kind, ttl);
  const stopEvicting = evictIdleReplicas(stage);
  const by = owner.grantedAt + 2 * owner.ttlMs + 10_000 + 2 * lateMs;
  await expectEnd(stage, owner, by, "E4", `with alarms up to ${lateMs} ms late`);
  stopEvicting();
  world.count("death-while-idle");
}

/** The platform evicts an object that has had no event and no timer for a while. */
function evictIdleReplicas({ world, replicas }: Stage): () => void {
  let isEvicting = true;
  const evict = (): void => {
    if (!isEvicting) return;
    for (const replica of replicas) if (replica.isIdle) replica.restart();
    world.after(world.between(1_000, 10_000), evict);
  };
  world.after(1_000, evict);
  return () => {
    isEvicting = false;
  };
}

/** After the platform has given up all alarms, one request is enough. */
export async function deathWithoutAlarms(stage: Stage, { kind, ttl }: Holder, isEvicted: boolean): Promise<void> {
  const { world, cluster } = stage;
  const owner = await acquire(stage, kind, ttl);
  const givenUp = (): number => world.counts["alarm-given-up"] ?? 0;
  const all = givenUp() + stage.replicas.length;
  await stage.pass(500);
  for (const { alarm } of stage.replicas) alarm.fails = true;
  if (!(await stage.passUntil(() => givenUp() >= all, 300_000, 5_000))) throw new Error("an alarm was not given up");
  if (stage.lease(owner.lease) === null) throw new Error("the lease has ended without an alarm");
  stage.repairAlarms();
  if (isEvicted) for (const replica of stage.replicas) replica.restart();
  const region = world.pick(cluster.regions);
  stage.send(region, { method: "GET", path: "/kv/none?consistency=local" });
  await expectEnd(stage, owner, world.now + owner.ttlMs + 10_000, "E6", "although a request followed the lost alarms");
  world.count("death-without-alarms");
}

/** Begins an outage. @returns a function that ends it. */
type Outage = (cluster: Cluster) => () => void;

const down =
  (count: number): Outage =>
  (cluster) => {
    const regions = cluster.regions.slice(-count);
    for (const region of regions) {
      cluster.setUp(region, false);
      cluster.gateway(region).restart();
    }
    return () => regions.forEach((region) => cluster.setUp(region, true));
  };

const hung =
  (which: "acceptors" | "replicas"): Outage =>
  (cluster) => {
    const hangs = [...cluster[which].values()].map(({ hang }) => hang);
    for (const hang of hangs) hang.begin();
    return () => hangs.forEach((hang) => hang.end());
  };

export const outages = {
  "all regions are down": down(3),
  "two regions are down": down(2),
  "the acceptors hang": hung("acceptors"),
  "the replicas hang": hung("replicas"),
} as const;

export interface Interval {
  readonly outage: keyof typeof outages;
  /** After the grant, in ms. */
  readonly fromMs: number;
  readonly forMs: number;
}

/** An owner that renews after each third of the ttl keeps its lease through one outage of any length. */
export async function outage(stage: Stage, { kind, ttl }: Holder, interval: Interval): Promise<void> {
  const { world, cluster } = stage;
  const owner = await acquire(stage, kind, ttl);
  const stop = keepRenewing(stage, owner);
  await stage.pass(Math.max(0, owner.grantedAt + interval.fromMs - world.now));
  const end = outages[interval.outage](cluster);
  await stage.pass(interval.forMs);
  end();
  const isLost = await stage.passUntil(() => stage.lease(owner.lease) === null, owner.ttlMs + 6_000);
  const situation = `after ${JSON.stringify(interval)}`;
  if (isLost) violated("E4", `${owner.name} with a ttl of ${ttl} s renewed in time, but lost its lease ${situation}`);
  stop();
  await expectEnd(stage, owner, world.now + 2 * owner.ttlMs + 6_000, "E4", situation);
  world.count("outage-survived");
}
