/**
 * Clock faults: jumps, stops and drift. They occur only in the clock modes `set-back`, `wild` and `wrong`. In mode
 * `wrong`, a majority of the acceptors' clocks stays correct.
 */
import type { Clock } from "../clocks.ts";
import type { Cluster } from "../cluster.ts";
import { anyRegion, variantOf, type Fault } from "./fault.ts";

const clocksOf = (cluster: Cluster): readonly Clock[] =>
  [cluster.acceptors, cluster.replicas, cluster.gateways].flatMap((nodes) => [...nodes.values()].map((n) => n.clock));

export const wildClock: Fault = {
  name: "wild-clock",
  weight: 4,
  inject(cluster) {
    const { world, swarm } = cluster;
    if (swarm.clocks !== "wild" && swarm.clocks !== "set-back") return;
    const region = anyRegion(cluster);
    const { clock } = world.pick([cluster.acceptor(region), cluster.replica(region), cluster.gateway(region)]);
    if (swarm.clocks === "set-back") {
      world.count("clock-set-back", region);
      return clock.setBack(world.pick([500, 2_000, 30_000, 3_600_000]));
    }
    const how = variantOf(cluster, ["freeze", "set", "drift", "right"]);
    world.count(`clock-${how}`, region);
    switch (how) {
      case "freeze":
        clock.freeze();
        return world.after(world.between(100, 6_000), () => clock.thaw());
      case "set":
        return clock.set(world.pick([-3_600_000, -30_000, -2_000, 2_000, 30_000, 3_600_000]));
      case "drift":
        return clock.set(0, world.pick([0.5, 0.9, 1.1, 2]));
      case "right":
        return clock.set(0);
    }
  },
};

/** The clocks that may fail in mode `wrong`: those of all replicas, all gateways and a minority of the acceptors. */
function fallibleClocks({ regions, acceptors, replicas, gateways }: Cluster): readonly Clock[] {
  const minority = regions.slice(0, Math.floor((regions.length - 1) / 2));
  const voters = [...acceptors.values()].filter(({ region }) => minority.includes(region));
  return [voters, [...replicas.values()], [...gateways.values()]].flatMap((nodes) => nodes.map(({ clock }) => clock));
}

const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];

export const wrongClock: Fault = {
  name: "wrong-clock",
  weight: 4,
  inject(cluster) {
    const { world, swarm } = cluster;
    if (swarm.clocks !== "wrong") return;
    const clock = world.pick(fallibleClocks(cluster));
    const how = world.pick(["slew", "step", "jerk", "right"] as const);
    world.count(`clock-${how}`);
    const ms = world.pick([3 * second, minute, hour, day]) * world.pick([-1, 1]);
    switch (how) {
      case "slew":
        clock.slew(world.pick([-0.1, -0.02, 0.02, 0.1]));
        return world.after(world.between(1_000, 8_000), () => clock.slew(0));
      case "step":
        return clock.step(ms);
      case "jerk":
        clock.step(ms);
        return world.after(world.between(10, 1_000), () => clock.step(-ms));
      case "right":
        return clock.set(0);
    }
  },
};

/** Sets the initial clock errors. Skewed clocks differ by at most 400 ms, and `maxSkewMs` is 500. */
export function setClocks(cluster: Cluster): void {
  const { world, swarm } = cluster;
  if (swarm.clocks === "true" || swarm.clocks === "set-back") return;
  for (const clock of clocksOf(cluster)) clock.set(world.between(-190, 190), 1 + world.between(-1e-4, 1e-4));
}

/** Repairs the clocks after the fault phase. In mode `wrong` they keep their errors, which must be harmless. */
export function repairClocks(cluster: Cluster): void {
  const { world, swarm } = cluster;
  const clocks = clocksOf(cluster);
  // X4: a gateway with a wrong clock may fail its first write. These gateways never get to a second one.
  if ((swarm.hasNewGateways === true || swarm.citySeed !== undefined) && swarm.clocks === "wrong")
    for (const { clock } of cluster.gateways.values()) clock.set(0);
  // Correcting these clocks moves them forward, which only makes states appear older.
  if (swarm.clocks === "set-back") for (const clock of clocks) clock.set(0);
  // A batch accepted only by an acceptor with a fast clock waits until a majority of clocks reaches its timestamp (T2).
  const ahead = Math.max(0, ...clocks.map(({ latest }) => latest - world.now));
  if (swarm.clocks === "wild") for (const clock of clocks) clock.set(ahead);
}
