/** The faults that SPEC S11 covers, and their schedule for a seed. */
import type { Deployment, Site } from "./deployment.ts";

export interface Problem {
  readonly kind: ProblemKind;
  /** The regions that it affects. */
  readonly sites: readonly Site[];
  readonly from: number;
  readonly until: number;
}

/** Begins a problem in one region. @returns a function that ends it. */
type Begin = (site: Site, deployment: Deployment, ms: number) => () => void;

const down: Begin = (site, deployment) => {
  deployment.setUp(site, false);
  return () => deployment.setUp(site, true);
};

const suspended: Begin = ({ process }) => {
  process.suspend();
  return () => process.resume();
};

const cutOff: Begin = ({ name }, { network, regions }) => {
  for (const other of regions.filter((one) => one !== name)) {
    network.cut(name, other);
    network.cut(other, name);
  }
  return () => network.heal();
};

const slow: Begin = ({ name }, { network }) => {
  network.slow(name, 8);
  return () => network.heal();
};

const replicaDown: Begin = ({ replica }) => {
  replica.setUp(false);
  return () => replica.setUp(true);
};

const acceptorDown: Begin = ({ acceptor }) => {
  acceptor.up = false;
  return () => {
    acceptor.up = true;
    acceptor.restart();
  };
};

/** The objects are down, or only their alarms are late or fail. */
const checkersDown: Begin = ({ checkers }, { world }) => {
  const alarms = world.pick([null, null, null, { lateMs: 60_000 }, { fail: true }]);
  for (const checker of checkers) {
    if (alarms === null) checker.restart(false);
    else checker.setAlarms(alarms);
  }
  return () => checkers.forEach((checker) => (alarms === null ? checker.restart() : checker.setAlarms({})));
};

const wrongClock: Begin = ({ acceptor, replica, gateway, checkers }, { world }) => {
  const clocks = [acceptor, replica, gateway, ...checkers.map(({ around }) => around.isolate)].map(
    ({ clock }) => clock,
  );
  const ms = world.pick([3_000, 60_000, 3_600_000]) * world.pick([-1, 1]);
  world.show(() => `clock is off by ${ms} ms`);
  for (const clock of clocks) clock.set(ms);
  return () => clocks.forEach((clock) => clock.set(0));
};

/** The other regions refuse the messages of this one (W1). */
const nextVersion: Begin = ({ acceptor, replica }) => {
  const set = (next: boolean): void => {
    for (const { wireVersion } of [acceptor, replica]) wireVersion.next = next;
  };
  set(true);
  return () => set(false);
};

/** The regions restart in turn. Until then, each runs the last release. */
const upgrade: Begin = (site, deployment, ms) => {
  const { world, sites } = deployment;
  const turnMs = ms / sites.length;
  world.after(sites.indexOf(site) * turnMs, () => {
    world.after(Math.min(turnMs / 2, 3_000), down(site, deployment, ms));
    site.process.isOld = false;
  });
  return () => undefined;
};

const kinds = {
  "region-down": ["one", down],
  "region-suspended": ["one", suspended],
  "region-cut-off": ["one", cutOff],
  "region-slow": ["one", slow],
  "replica-down": ["one", replicaDown],
  "checker-down": ["one", checkersDown],
  "wrong-clock": ["one", wrongClock],
  "unknown-version": ["one", nextVersion],
  "majority-down": ["majority", down],
  "majority-suspended": ["majority", suspended],
  "acceptors-down": ["majority", acceptorDown],
  "all-down": ["all", down],
  "all-suspended": ["all", suspended],
  "all-cut-off": ["all", cutOff],
  "all-checkers-down": ["all", checkersDown],
  upgrade: ["all", upgrade],
} as const satisfies Record<string, readonly ["one" | "majority" | "all", Begin]>;

type ProblemKind = keyof typeof kinds;
const problemKinds = Object.keys(kinds) as readonly ProblemKind[];

/** The time in which the instances register, before the first problem. */
const quietMs = 14_000;

/** Schedules one or two problems. Consecutive seeds begin with each kind in turn. */
export function planProblems(deployment: Deployment, seed: number, ttlMs: number): readonly Problem[] {
  const { world, sites } = deployment;
  const first = problemKinds.filter((_, at) => at === seed % problemKinds.length);
  let from = world.now + quietMs + world.between(0, 5_000);
  return [...first, ...(world.chance(0.3) ? [world.pick(problemKinds)] : [])].map((kind) => {
    const [extent] = kinds[kind];
    const count = { one: 1, majority: Math.ceil(sites.length / 2), all: sites.length }[extent];
    const offset = sites.indexOf(world.pick(sites));
    // The problem lasts about one TTL, several TTLs, or until a standby has taken over.
    const ms = world.pick([ttlMs * world.between(0.7, 1.1), ttlMs * world.between(1.2, 3), world.between(55e3, 75e3)]);
    const problem = { kind, sites: [...sites, ...sites].slice(offset, offset + count), from, until: from + ms };
    from = problem.until + world.between(ttlMs, 2 * ttlMs);
    schedule(deployment, problem);
    return problem;
  });
}

function schedule(deployment: Deployment, { kind, sites, from, until }: Problem): void {
  const { world } = deployment;
  if (kind === "upgrade") for (const { process } of sites) process.isOld = true;
  world.after(from - world.now, () => {
    world.count(`problem-${kind}`, sites.map(({ name }) => name).join(" "));
    const ends = sites.map((site) => kinds[kind][1](site, deployment, until - from));
    world.after(until - from, () => {
      world.show(() => "problem ends");
      for (const end of ends) end();
    });
  });
}
