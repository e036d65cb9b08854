/** E7-E10, E14: episodes with renewals that wait at the leader. The times are those of SPEC, not Synod's limits. */
import { leaseId } from "../../../src/support/brand.ts";
import { violated } from "../violated.ts";
import { acquire, kindsFor, type Owner } from "./owners.ts";
import type { Call, Stage } from "./stage.ts";

const asking = (call: Call): Call => ({ ...call, headers: { "synod-renewal": "wait" } });

/** Each one happens while renewals wait, and ends by itself. */
export const disturbances = {
  nothing: () => undefined,
  "the replicas are evicted": ({ replicas }) => replicas.forEach((replica) => replica.restart()),
  "a replica hangs": ({ world, replicas }) => {
    const { hang } = world.pick(replicas);
    hang.begin();
    world.after(3_000, () => hang.end());
  },
  "a region is down": ({ world, cluster }) => {
    const region = world.pick(cluster.regions);
    cluster.setUp(region, false);
    world.after(3_000, () => cluster.setUp(region, true));
  },
} as const satisfies Record<string, (stage: Stage) => void>;

/** Renews after each third of the ttl in any region, and checks each acknowledgement. @returns a function that ends this. */
function keepAsking(stage: Stage, owner: Owner, firstInMs: number): () => void {
  const { world, cluster } = stage;
  let isAlive = true;
  const renew = (): void => {
    if (!isAlive) return;
    const sentAt = world.now;
    stage.send(world.pick(cluster.regions), asking(owner.renewal), (answer) => {
      if (answer?.status !== 200) return;
      const renewedAt = stage.lease(owner.lease)?.renewedAt ?? 0;
      // A stamp follows the acceptors' clocks, which the leader knows up to a round trip.
      if (renewedAt < sentAt - 100) violated("E7", `the renewal of ${owner.name} was acknowledged, but is not applied`);
      if (renewedAt > sentAt + 400) world.count("renewal-waited");
    });
    world.after(owner.ttlMs / 3, renew);
  };
  world.after(firstInMs, renew);
  return () => {
    isAlive = false;
  };
}

/** Owners of all kinds send three renewals a second. They keep their leases, and lose them in time when they die. */
export async function fleet(stage: Stage, disturbance: keyof typeof disturbances): Promise<void> {
  const { world } = stage;
  const [ttl, seconds] = [21, 21];
  const kinds = kindsFor(ttl).filter((kind) => kind !== "attempt");
  const owners: Owner[] = [];
  const stops: (() => void)[] = [];
  const began = world.now;
  for (let at = 0; at < 21; at += 1) {
    const owner = await acquire(stage, kinds[at % kinds.length] ?? "plain", ttl);
    owners.push(owner);
    stops.push(keepAsking(stage, owner, (began + at * 333 - world.now + 70_000) % 7_000));
  }
  await stage.pass(7_000);
  const slots = stage.chosen.slots;
  world.after(world.between(0, 10_000), () => disturbances[disturbance](stage));
  let awake = 0;
  for (let sample = 0; sample < 10 * seconds; sample += 1) {
    await stage.pass(100);
    awake += stage.replicas.filter(({ isIdle }) => !isIdle).length / (10 * seconds);
  }
  const lost = owners.find(({ lease }) => stage.lease(lease) === null);
  if (lost !== undefined) violated("E9", `${lost.name} renewed in time, but lost its lease while ${disturbance}`);
  if (disturbance === "nothing") {
    const used = stage.chosen.slots - slots;
    if (used > seconds + 2) violated("E8", `${3 * seconds} renewals in ${seconds} s took ${used} batches`);
    if (awake > 1.5) violated("E14", `${awake.toFixed(1)} replicas were awake on average`);
  }
  for (const stop of stops) stop();
  // Sessions and instances have longer leases besides, or a group that holds them.
  const plain = owners.filter(({ name }) => /^(plain|lock|election)/.test(name));
  const boundMs = disturbance === "nothing" ? ttl * 1000 + 6_000 : 2 * ttl * 1000 + 7_000;
  if (!(await stage.passUntil(() => plain.every(({ lease }) => stage.lease(lease) === null), boundMs)))
    violated("S11", `a lease is alive ${boundMs} ms after its owner's death`);
  await stage.pass(5 * ttl * 1000);
  if (new Set(stage.replicas.map(({ store }) => store.digest())).size > 1) violated("L2", "the replicas differ");
}

/** One client asks for waiting although it renews its leases one after the other. @param ttls in seconds. */
export async function loop(stage: Stage, ttls: readonly number[]): Promise<void> {
  const ids: string[] = [];
  for (const ttl of ttls)
    ids.push(String((await stage.call({ method: "POST", path: "/leases", body: { ttl } }))["id"]));
  const region = stage.world.pick(stage.cluster.regions);
  for (const end = stage.world.now + 2_000 * Math.min(...ttls); stage.world.now < end;) {
    for (const id of ids) {
      if (stage.lease(leaseId(id))?.graced !== undefined || stage.lease(leaseId(id)) === null)
        violated("E9", `a loop over ${ids.length} leases has starved one`);
      await stage.call(asking({ method: "PUT", path: `/leases/${id}` }), region);
    }
  }
  for (const id of ids) await stage.call({ method: "DELETE", path: `/leases/${id}` });
  stage.world.count("loop-survived");
}

/** A client with six connections, such as a Worker, renews a short lease behind long ones. @param ttl in seconds. */
export async function fewConnections(stage: Stage, ttl: number): Promise<void> {
  const { world } = stage;
  const region = world.pick(stage.cluster.regions);
  const granted = async (seconds: number): Promise<Call> => {
    const { id } = await stage.call({ method: "POST", path: "/leases", body: { ttl: seconds } }, region);
    return { method: "PUT", path: `/leases/${String(id)}` };
  };
  const queue: Call[] = [];
  while (queue.length < 24) queue.push(asking(await granted(60)));
  const began = world.now;
  const short = await granted(ttl);
  queue.push(short);
  let isRenewed = false;
  const sendNext = (): void => {
    const call = queue.shift();
    if (call === undefined) return;
    stage.send(region, call, (answer) => {
      isRenewed ||= call === short && answer?.status === 200;
      sendNext();
    });
  };
  for (let connection = 0; connection < 6; connection += 1) sendNext();
  // The library gives a lock up 1 s before its end.
  await stage.pass(began + (ttl - 1) * 1000 - world.now);
  if (!isRenewed) violated("E9", `the renewal of a lease of ${ttl} s is stuck behind waiting ones`);
}

/** A client gives up on a waiting registration, and removes its instance in another region. */
export async function removalBehindRenewal(stage: Stage): Promise<void> {
  const { regions } = stage.cluster;
  const path = "/services/web/removed";
  const registration = { method: "PUT", path, body: { address: "10.0.0.1", port: 80, ttl: 30 } };
  for (const [at, region] of regions.entries()) {
    await stage.call(registration, region);
    await stage.pass(200);
    stage.send(region, asking(registration));
    await stage.pass(400);
    await stage.call({ method: "DELETE", path }, regions[(at + 1) % regions.length]);
    await stage.pass(2_000);
    const isBack = stage.foremost.store.leases("", 1_000).some(({ id }) => id.endsWith("/removed"));
    if (isBack) violated("E8", "a removal has passed a waiting registration, and the instance is back");
  }
}
