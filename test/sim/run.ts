/**
 * One simulated run from one seed. In the fault phase (the "storm"), clients read, write, decide and register while the
 * network and the machines fail. Then the faults end, except that a minority may stay broken, and requests must succeed.
 * After its repair, all open requests must finish, and all replicas must converge.
 * The checkers verify the run while it proceeds and at its end.
 */
import { utf8 } from "../../src/support/bytes.ts";
import { userKey } from "../../src/store/shared/key-space.ts";
import { Accounts } from "./actors/accounts.ts";
import { ApiDriver } from "./actors/api/driver.ts";
import { ApiLeaseHolders } from "./actors/api/lease-holders.ts";
import { ApiLockers } from "./actors/api/lockers.ts";
import { ApiOperators } from "./actors/api/operators.ts";
import { ApiPipeliners } from "./actors/api/pipeliners.ts";
import { ApiReaders } from "./actors/api/readers.ts";
import { ApiRegistrants } from "./actors/api/registrants.ts";
import { ApiWatchers } from "./actors/api/watchers.ts";
import { ApiWriters } from "./actors/api/writers.ts";
import { Compactor } from "./actors/compactor.ts";
import { Crowds } from "./actors/crowds.ts";
import { Deciders } from "./actors/deciders.ts";
import { Driver } from "./actors/driver.ts";
import { Instances } from "./actors/instances.ts";
import { KeyClients } from "./actors/key-clients.ts";
import { LeaseHolders } from "./actors/lease-holders.ts";
import { LockHolders } from "./actors/lock-holders.ts";
import { Pipelines } from "./actors/pipelines.ts";
import { Probes } from "./actors/probes.ts";
import { Registrants } from "./actors/registrants.ts";
import { RegistryReaders } from "./actors/registry-readers.ts";
import { RegistryDriver } from "./actors/registry-driver.ts";
import { TransactionClients } from "./actors/transaction-clients.ts";
import { Watchers } from "./actors/watchers.ts";
import { Changes, changesRegions, withChanges } from "./changes/changes.ts";
import { simulateRecovery } from "./recovery/run.ts";
import { simulateRestart } from "./changes/restart.ts";
import { checkers } from "./checkers/all.ts";
import type { Checker, RunState } from "./checkers/checker.ts";
import { violated } from "./violated.ts";
import { ChosenLog } from "./checkers/chosen-log.ts";
import { Cluster } from "./cluster.ts";
import { enableFaults, faultNames, heal, injectFault } from "./faults/all.ts";
import { setClocks } from "./faults/clocks.ts";
import { breakMinority, hasFailedLoads, snapshotPauseMs } from "./faults/minority.ts";
import { platformFaults } from "./faults/platform.ts";
import { injectSleep } from "./faults/sleep.ts";
import { digestAtOnce, drawUuids } from "../support/gateway/http.ts";
import { simulateJobs } from "./jobs/run.ts";
import { simulateLibrary } from "./library/run.ts";
import type { Tuning } from "./nodes/replica-instance.ts";
import { simulatePlatform } from "./platform/run.ts";
import { useShortReplies, useSmallPages, useSmallerPages } from "./small-pages.ts";
import { drawSwarm, withCities, type Swarm } from "./swarm.ts";
import { World } from "./world.ts";
import type { RunOptions, RunResult } from "./run-options.ts";

/** Votes that acceptors keep below what a majority of replicas has applied. */
const keptSlots = 10;
/** Trimming, deletion of history and snapshots happen within seconds instead of hours. */
const keptHistory = { keptSlots: 20, historyMs: 3_000, historyRevisions: 30, unwrittenRows: 80 };
// In a lease group of three instances, two missing ones count as a mass expiry.
const expiryGuard = { percent: 60, atLeast: 2, holdTtls: 1 };
const soon: Tuning = {
  trimming: { keptSlots, step: 5 },
  comparisonPace: { slots: 8, rows: 6, gapMs: 50, waitMs: 500 },
  expiryGuard,
  limits: {
    ...keptHistory,
    unchangedBatchMs: 1_000,
    snapshotPageRows: 40,
    commandLifeMs: 1_000,
    stampAheadMs: 500,
  },
};

/**
 * By the rule of production, the even load of a run rarely moves the leadership. One seed in ten keeps that rule. The
 * others move the leadership after any four commands of which three came from one other region.
 */
function tuningOf({ seed }: RunOptions): Tuning {
  if (seed % 10 === 4) return soon;
  return { ...soon, placement: { windowMs: 200, commands: 4, share: 0.75, restMs: (seed % 5) * 1_000 } };
}

/** Initialization needs all acceptors, so the run starts without faults. */
const quietMs = 500;
const faultPhaseMs = 20_000;
/** The time after the fault phase until requests must succeed again. */
const recoveryMs = 8_000;
/** How long clients send requests after that. */
const healthyMs = 7_000;
/** The time for all remaining work to finish. */
const restMs = 10_000;
/** Alarms that were set during the fault phase may ring this late. */
const lateAlarmMs = 65_000;

/** @throws {Error} naming the broken rule. */
export async function run(options: RunOptions): Promise<RunResult> {
  const putBack = [digestAtOnce(), drawUuids(options.seed), useSmallPages()];
  if (options.api === true) putBack.unshift(useSmallerPages());
  if (options.decisions === true || options.changes === true) putBack.unshift(useShortReplies());
  try {
    if (options.platform === true) return await simulatePlatform(options, async () => simulate(options));
    if (options.restart === true) {
      const part = options.only ?? (options.seed % 2 === 0 ? "restart" : "recovery");
      return await (part === "restart" ? simulateRestart : simulateRecovery)(options, tuningOf(options));
    }
    if (options.library === true || options.handlers === true || options.limits === true)
      return await simulateLibrary(options, tuningOf(options));
    return await (options.jobs === true ? simulateJobs(options, tuningOf(options)) : simulate(options));
  } finally {
    for (const one of putBack) one();
  }
}

async function simulate(options: RunOptions): Promise<RunResult> {
  const world = new World(options.seed, options.trace ?? null);
  const isPlatform = options.platform === true;
  const isCold = options.cold === true;
  const isChanging = options.changes === true || (options.decisions === true && changesRegions(options));
  const drawn = options.swarm ?? drawSwarm(world, faultNames, options.clocks);
  const adapted = isPlatform ? onPlatform(drawn) : isChanging ? withChanges(world, drawn) : drawn;
  const swarm = options.changes === true || options.decisions === true ? withCities(adapted, options.seed) : adapted;
  const judges = new Judges();
  const cluster = new Cluster(world, { ...swarm, hasNewGateways: isCold }, tuningOf(options), {
    onAcceptorStep: (turn) => judges.each((checker) => checker.onAcceptorStep?.(turn)),
    onReplicaStep: (turn) => judges.each((checker) => checker.onReplicaStep?.(turn)),
  });
  setClocks(cluster);
  let healthyFrom = Infinity;
  const driver = new Driver(cluster);
  const registry = new RegistryDriver(driver, options.seed);
  const api = new ApiDriver(driver, options.seed);
  // Clients of the public API replace most other clients, because they do the same through the routes.
  const others = (count: number): number =>
    options.api === true || options.decisions === true || isPlatform ? 0 : isChanging ? Math.ceil(count / 3) : count;
  const runState: RunState = {
    cluster,
    chosen: new ChosenLog(world),
    keys: new KeyClients(cluster, isPlatform || options.decisions === true ? 1 : others(swarm.clients)),
    crowds: new Crowds(cluster),
    decisions: new Deciders(cluster),
    instances: new Instances(cluster, others(3)),
    pipelines: new Pipelines(cluster, others(2)),
    driver,
    leaseHolders: new LeaseHolders(driver, others(2)),
    lockHolders: new LockHolders(driver, others(3)),
    watchers: new Watchers(driver, others(2), options.decisions === true ? 0 : 2),
    registry,
    api,
    history: keptHistory,
    expiryGuard,
    keptSlots,
    healthyFrom: () => healthyFrom,
  };
  new Accounts(driver, others(2));
  new TransactionClients(driver, others(1));
  new Compactor(driver);
  const readers = options.registry === true ? new RegistryReaders(registry, 2, 3) : null;
  if (options.registry === true) new Registrants(registry, 3);
  if (options.api === true) {
    new ApiWriters(api, 3);
    new ApiReaders(api, 2);
    new ApiLockers(api, 3);
    new ApiLeaseHolders(api, 1);
    new ApiRegistrants(api, 2);
    new ApiOperators(api, 1);
    new ApiWatchers(api, 1);
    new ApiPipeliners(api, 1);
  }
  if (isPlatform) {
    world.after(3_000, () => runState.decisions.stop());
    new ApiLockers(api, 2);
    new ApiLeaseHolders(api, 1);
    new ApiRegistrants(api, 1);
  }
  if (options.crowds === true) runState.crowds.start();
  const changes = isChanging ? new Changes(driver) : null;
  judges.take(runState, changes, options.only);
  // With the platform's faults, the episodes take the other half of the time.
  const share = isPlatform ? 0.5 : 1;
  let events = 0;
  const pass = async (ms: number): Promise<void> => {
    events += await world.run(ms);
    // Votes of the log resume an acceptor's tries, and could hide a lost alarm.
    if (options.decisions === true && runState.chosen.slots > 0) runState.keys.stop();
    judges.each((checker) => checker.moment?.());
  };

  await pass(quietMs);
  enableFaults(cluster);
  changes?.start();
  if (isPlatform) for (const fault of platformFaults) fault.inject(cluster);
  for (const end = world.now + faultPhaseMs * share * (isChanging ? 2 : 1); world.now < end;) {
    // A change brings its own faults, and cannot begin while others never stop.
    await pass(world.between(50, isChanging ? 5_000 : 1_500));
    injectFault(cluster);
    if (isCold) injectSleep(cluster);
  }
  changes?.stop();
  heal(cluster);
  const repairMinority = breakMinority(cluster);
  if (isPlatform) runState.keys.stop();
  healthyFrom = world.now + recoveryMs;
  await pass(recoveryMs);
  // Writes would resume the tries of acceptors, as above.
  const probes = options.decisions === true ? null : new Probes(driver);
  await pass(healthyMs * share);
  runState.keys.stop();
  runState.crowds.stop();
  runState.decisions.stop();
  runState.pipelines.stop();
  driver.stop();
  while (probes?.areDone === false) await pass(1_000);
  repairMinority();
  await pass(snapshotPauseMs(cluster));
  await pass(isPlatform ? restMs + lateAlarmMs : restMs);
  // A load that began before the repair can still fail, and so begin one more pause. The rest must follow that pause.
  if (hasFailedLoads(cluster)) await pass(snapshotPauseMs(cluster) + restMs);
  runState.instances.stop();
  runState.watchers.stop();
  readers?.stop();
  await wakeAll(runState, pass);
  // Unrevoked leases may still expire. The run ends when the log has stopped growing.
  for (let slots = -1; slots !== runState.chosen.slots;) {
    ({ slots } = runState.chosen);
    await pass(2_000);
  }
  judges.each((checker) => checker.end?.());
  const simulatedMs = world.now - world.began;
  await judges.epilogues();
  const { history } = runState.keys;
  return {
    traceHash: world.traceHash,
    events,
    simulatedMs,
    counts: { ...world.counts },
    slots: runState.chosen.slots,
    operations: history.length,
    answered: history.filter((op) => op.reply !== null).length,
  };
}

const onPlatform = (swarm: Swarm): Swarm => ({
  ...swarm,
  clampsClocks: true,
  faults: new Set([...swarm.faults, "evict-replica", "version-skew", ...platformFaults.map(({ name }) => name)]),
});

/** The checkers of one run. */
class Judges {
  readonly #checkers: (readonly [string, Checker])[] = [];

  take(runState: RunState, changes: Checker | null, only: string | undefined): void {
    if (changes !== null) this.#checkers.push(["changes", changes]);
    for (const [name, checkerOf] of Object.entries(checkers)) {
      // `agreement` records the chosen log, which the others read.
      if (only === undefined || name === only || name === "agreement") this.#checkers.push([name, checkerOf(runState)]);
    }
  }

  async epilogues(): Promise<void> {
    for (const [, checker] of this.#checkers) await checker.epilogue?.();
  }

  /** @throws {Error} the checker's error, with the checker's name inserted after the rule id. */
  each(ask: (checker: Checker) => void): void {
    for (const [name, checker] of this.#checkers) {
      try {
        ask(checker);
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        throw new Error(
          message.replace(/^\[[^\]]*\]/, (rule) => `${rule} ${name}:`),
          { cause: error },
        );
      }
    }
  }
}

/** Sends a read to every replica, so that idle replicas must catch up. */
async function wakeAll({ cluster }: RunState, pass: (ms: number) => Promise<void>): Promise<void> {
  const silent = new Set(cluster.members);
  const query = { type: "get", key: userKey(utf8("k0")) } as const;
  for (const node of cluster.memberReplicas) {
    node.ask({ type: "read", consistency: { type: "linearizable" }, query }, (reply) => {
      if (reply?.type === "result") silent.delete(node.region);
    });
  }
  await pass(restMs);
  if (silent.size > 0) violated("liveness", `replicas in ${[...silent].join(", ")} do not answer after healing`);
}
