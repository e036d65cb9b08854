/**
 * One simulated run with the real client library: `npm run sim -- --mode library`. The seed selects the workloads and the
 * faults of processes, links and the cluster. After the faults every workload must recover. Checks G1 to G9, G12 and G13.
 */
import { limits } from "../../../src/support/limits.ts";
import { Driver } from "../actors/driver.ts";
import { Changes, changesRegions, withChanges } from "../changes/changes.ts";
import { ChosenLog } from "../checkers/chosen-log.ts";
import { assertNoAlarm } from "../checkers/log/digests.ts";
import { Cluster } from "../cluster.ts";
import { enableFaults, faultNames, heal, injectFault } from "../faults/all.ts";
import { setClocks } from "../faults/clocks.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { PushTarget } from "../nodes/sim-pusher.ts";
import type { RunOptions, RunResult } from "../run-options.ts";
import { lower } from "../../support/lower-limits.ts";
import { drawSwarm, faultFree, type Swarm } from "../swarm.ts";
import { violated } from "../violated.ts";
import { World } from "../world.ts";
import { useVirtualGlobals } from "./globals.ts";
import { linkFaults, longestDelayMs, type LinkConditions } from "./link.ts";
import { Stage, type Workload } from "./stage.ts";
import { counters } from "./workloads/counters.ts";
import { decisions } from "./workloads/decisions.ts";
import { handlers } from "./workloads/handlers.ts";
import { jobs } from "./workloads/jobs.ts";
import { keys } from "./workloads/keys.ts";
import { leases } from "./workloads/leases.ts";
import { elections, locks } from "./workloads/locks.ts";
import { once } from "./workloads/once.ts";
import { rateLimits } from "./workloads/rate-limits.ts";
import { refusals } from "./workloads/refusals.ts";
import { registrations } from "./workloads/registrations.ts";
import { sharing } from "./workloads/sharing.ts";
import { watches } from "./workloads/watches.ts";

/** A seed runs one of them, which keeps it cheap. */
const workloads: readonly ((stage: Stage) => Workload)[] = [
  elections,
  keys,
  locks,
  jobs,
  watches,
  registrations,
  leases,
];

/** The workloads of the seeds that leave these remainders when divided by 100. */
const rareWorkloads: Readonly<Record<number, (stage: Stage) => Workload>> = {
  28: counters,
  48: refusals,
  68: once,
  88: decisions,
};

export const allWorkloads = [...workloads, ...Object.values(rareWorkloads), sharing];

/** Every tenth seed runs the concurrent calls instead. */
const workloadOf = (seed: number): ((stage: Stage) => Workload) =>
  seed % 10 === 9 ? sharing : (rareWorkloads[seed % 100] ?? workloads[seed % workloads.length] ?? keys);

const quietMs = 1_000;
const faultPhaseMs = 45_000;
/** A dead holder's ttl with its grace (E4), the pauses of processes, and the remaining jobs all fit into this time. */
const recoveryMs = 150_000;

const processFaults = ["stopped", "asleep", "died", "clock-set", "outage"] as const;

export async function simulateLibrary(options: RunOptions, tuning: Tuning): Promise<RunResult> {
  const world = new World(options.seed, options.trace ?? null);
  const drawn = options.swarm ?? drawCluster(world, options);
  const isChanging = changesRegions(options);
  const swarm = isChanging ? withChanges(world, drawn) : drawn;
  const chosen = new ChosenLog(world);
  const pushTarget: PushTarget = async (...args) => stage.pushTarget(...args);
  const cluster = new Cluster(world, swarm, options.handlers === true ? { ...tuning, pushTarget } : tuning, {
    onAcceptorStep: (turn) => {
      changes?.onAcceptorStep(turn);
      chosen.watch(turn);
      stage.truth.advance();
    },
    onReplicaStep: (turn) => {
      changes?.onReplicaStep(turn);
      assertNoAlarm(turn);
    },
  });
  const changes: Changes | null = isChanging ? new Changes(new Driver(cluster)) : null;
  const stage: Stage = new Stage(cluster, chosen, tuning.limits ?? {}, drawLinks(world));
  // A workload lowers this limit, and the run may end meanwhile.
  const restorers = [
    useVirtualGlobals((error) => world.fail(error)),
    lower({ waitingCommands: limits.log.waitingCommands }),
    // Bulk changes take many steps.
    lower(options.handlers === true ? { bulkJobsPerStep: 2 } : {}),
  ];
  try {
    const events = await play(stage, options, changes);
    const { counts } = world;
    return {
      traceHash: world.traceHash,
      events,
      simulatedMs: world.now - world.began,
      counts: { ...counts },
      slots: chosen.slots,
      operations: ["request", ...linkFaults].reduce((sum, kind) => sum + (counts[kind] ?? 0), 0),
      answered: counts["response"] ?? 0,
    };
  } finally {
    for (const restore of restorers) restore();
    stage.truth.close();
  }
}

/** Most clusters are healthy between their outages, because only then can G3 and G4 be checked in full. */
function drawCluster(world: World, { clocks }: RunOptions): Swarm {
  // Leases rely on the clocks of most acceptors (E2).
  const drawn = drawSwarm(world, faultNames, clocks ?? world.pick(["true", "skewed"] as const));
  return clocks === undefined && world.chance(0.65) ? faultFree : { ...drawn, regions: faultFree.regions };
}

function drawLinks(world: World): LinkConditions {
  // Single requests without a response test G3.
  if (world.chance(0.15)) return { faults: ["request-lost", "response-lost"], chance: 0, lasting: 0, doubled: [] };
  const share = world.pick([0.15, 0.5, 1]);
  const faults = [world.pick(linkFaults), ...linkFaults.filter(() => world.chance(share))];
  return { faults, chance: 0, lasting: world.pick([0, 0.1, 0.3]), doubled: [] };
}

/** @returns the number of events. */
async function play(stage: Stage, options: RunOptions, changes: Changes | null): Promise<number> {
  const { world, cluster, rng } = stage;
  let events = 0;
  const pass = async (ms: number): Promise<void> => {
    world.after(0, () => stage.signals.check());
    events += await world.run(ms);
  };
  setClocks(cluster);
  const selected = allWorkloads.find(({ name }) => name === options.only) ?? workloadOf(options.seed);
  const start = options.handlers === true ? handlers : options.limits === true ? rateLimits : selected;
  world.count(`workload-${start.name}`);
  const workload = start(stage);
  const isClusterFaulty = cluster.swarm.faults.size > 0 || changes !== null;
  if (isClusterFaulty) stage.troubleAll(Infinity);
  await pass(quietMs);

  enableFaults(cluster);
  changes?.start();
  stage.conditions.chance = rng.pick([0.04, 0.15, 0.3]);
  const enabled = rng.some(processFaults, 0.5);
  for (const end = world.now + faultPhaseMs; world.now < end;) {
    await pass(rng.between(200, 4_000));
    if (isClusterFaulty) injectFault(cluster);
    if (enabled.length > 0 && rng.chance(0.3)) inject(stage, rng.pick(enabled));
  }
  changes?.stop();
  heal(cluster);
  stage.conditions.chance = 0;
  stage.healedAt = world.now;

  for (let awaited; (awaited = workload.awaited()) !== null; await pass(1_000)) {
    const [rule, what] = awaited;
    if (world.now > stage.healedAt + recoveryMs) violated(rule, `${recoveryMs / 1000} s after the faults, ${what}`);
  }
  stage.endAll();
  // The last delayed requests arrive.
  await pass(longestDelayMs + 5_000);
  changes?.end();
  workload.end?.();
  stage.writes.check();
  return events;
}

function inject(stage: Stage, fault: (typeof processFaults)[number]): void {
  const { world, cluster, rng, processes } = stage;
  const ms = rng.whole(500, rng.pick([5_000, 25_000]));
  if (fault === "outage") {
    world.count("majority-down", String(ms));
    stage.troubleAll(ms + 8_000);
    for (const region of cluster.regions.slice(rng.whole(0, 1))) {
      cluster.setUp(region, false);
      world.after(ms, () => cluster.setUp(region, true));
    }
    return;
  }
  if (processes.length === 0) return;
  const process = rng.pick(processes);
  if (fault === "died") {
    world.count("process-died", process.name);
    process.die();
  } else if (fault === "clock-set") {
    // A wall clock that is set back during or just before a sleep hides it from every program.
    if (process.pausedUntil > world.now - 30_000) return;
    world.count("process-clock-set", process.name);
    process.wallOffsetMs += rng.pick([-3_600_000, -ms, ms]);
    process.troubles.addOutage(0);
    process.clockSetAt = world.now;
  } else if (fault === "stopped" || process.clockSetAt < world.now - 30_000) {
    // A read of a signal may abort it, so half of the processes are left to their timers.
    process.pause(fault, ms, () => (rng.chance(0.5) ? stage.signals.check() : undefined));
  }
}
