/**
 * One simulated run with jobs: `npm run sim -- --mode jobs`. Cluster and faults are those of `../run.ts`. The fault phase is
 * longer, because leases and schedules are slow. Afterwards the workers finish the remaining jobs. Every job must end.
 */
import { json } from "../actors/api/answers.ts";
import { ApiDriver } from "../actors/api/driver.ts";
import { Driver } from "../actors/driver.ts";
import { violated } from "../violated.ts";
import { Changes, changesRegions, withChanges } from "../changes/changes.ts";
import { ChosenLog } from "../checkers/chosen-log.ts";
import { assertNoAlarm } from "../checkers/log/digests.ts";
import { Cluster } from "../cluster.ts";
import { enableFaults, faultNames, heal, injectFault } from "../faults/all.ts";
import { setClocks } from "../faults/clocks.ts";
import { breakMinority } from "../faults/minority.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { RunOptions, RunResult } from "../run-options.ts";
import { drawSwarm } from "../swarm.ts";
import { World } from "../world.ts";
import { checkDeletions } from "./deletions.ts";
import { defineFlows, deleteSchedules, repairRuns, startRuns } from "./flow-clients.ts";
import { checkRuns, checkSchedules } from "./flow-rules.ts";
import { JobHistory } from "./job-history.ts";
import { checkKeptKeys, fewJobs, keepsFewJobs } from "./kept-keys.ts";
import { setPushUrl, SimulatedTarget } from "./push-target.ts";
import { QueueAnswers } from "./queue-answers.ts";
import { laterLimits, operate, resume, retryUntilDone, produce, pushQueue, queues, work } from "./queue-clients.ts";
import { checkQueueRules } from "./queue-rules.ts";

const faultPhaseMs = 70_000;
const recoveryMs = 8_000;
const healthyMs = 12_000;
/** Far more than the remaining jobs need. */
const drainMs = 300_000;
const restMs = 15_000;
const workersPerQueue = 2;

export async function simulateJobs(options: RunOptions, usual: Tuning): Promise<RunResult> {
  // With odd seeds, commands leave most of the work on runs to timers.
  const budget = options.seed % 2 === 1 && { jobCommandKeys: 15, openParts: 3 };
  const isBusy = keepsFewJobs(options.seed);
  const tuning = { ...usual, limits: { ...usual.limits, ...budget, ...(isBusy && { endedJobs: fewJobs }) } };
  const world = new World(options.seed, options.trace ?? null);
  const drawn = options.swarm ?? drawSwarm(world, faultNames, options.clocks);
  const isChanging = changesRegions(options);
  const swarm = isChanging ? withChanges(world, drawn) : drawn;
  const chosen = new ChosenLog(world);
  const target = new SimulatedTarget(world, options.seed);
  const cluster = new Cluster(
    world,
    swarm,
    { ...tuning, pushTarget: target.deliver },
    {
      onAcceptorStep: (turn) => {
        changes?.onAcceptorStep(turn);
        chosen.watch(turn);
      },
      onReplicaStep: (turn) => {
        changes?.onReplicaStep(turn);
        assertNoAlarm(turn);
      },
    },
  );
  setClocks(cluster);
  const driver = new Driver(cluster);
  const api = new ApiDriver(driver, options.seed);
  const changes: Changes | null = isChanging ? new Changes(driver) : null;
  let events = 0;
  const pass = async (ms: number): Promise<void> => {
    world.after(0, () => world.stir());
    events += await world.run(ms);
  };
  const passDuring = async (task: () => Promise<void>): Promise<void> => {
    let isDone = false;
    driver.begin(async () => task().then(() => void (isDone = true)));
    for (const end = world.now + 2 * drainMs; !isDone; await pass(500)) {
      // Messages are lost from the start. With heavy loss, the first write hardly ever reaches all acceptors.
      if (world.now > end - drainMs && !cluster.network.isCalm) heal(cluster);
      if (world.now > end) violated("liveness", "a healthy cluster does not answer");
    }
  };

  let isOver = false;
  const startQueues = async (): Promise<void> => {
    await passDuring(async () => {
      for (const [queue, body] of Object.entries(queues))
        await retryUntilDone(api, "operator", { method: "PUT", path: `/queues/${queue}`, body });
    });
    for (const queue of Object.keys(queues).filter((name) => name !== pushQueue)) {
      for (let at = 0; at < workersPerQueue; at += 1)
        driver.begin(async () => work(api, `${queue}${at}`, queue, () => isOver));
    }
    for (const client of ["producer0", "producer1"]) driver.begin(async () => produce(api, client, isBusy));
  };
  const failUntil = async (end: number): Promise<void> => {
    enableFaults(cluster);
    for (; world.now < end; injectFault(cluster)) await pass(world.between(50, 3_000));
  };

  // The first planned time of the schedules is in the middle of the fault phase.
  const flowsAt = world.now + 35_000;
  // With each third seed, the queues begin beside a replica of the last release, which is upgraded while they work.
  const hasUpgrade = options.seed % 3 === 2;
  if (hasUpgrade) {
    const old = world.pick([...cluster.replicas.values()]);
    old.wireVersion.previous = true;
    await startQueues();
    await pass(8_000);
    await failUntil(flowsAt - 12_000);
    old.wireVersion.previous = false;
    if (old.up) old.restart();
    await failUntil(flowsAt - 3_000);
    heal(cluster);
  }
  await pass(Math.max(0, flowsAt - world.now));
  if (!hasUpgrade) await startQueues();
  await passDuring(async () => {
    await defineFlows(api);
    await setPushUrl(api);
    await retryUntilDone(api, "operator", { method: "PATCH", path: "/queues/limited", body: laterLimits });
  });
  const scheduled = { from: logTimeOf(cluster), until: 0 };
  driver.begin(async () => startRuns(api, "starter"));
  // Only some seeds have these clients, because their runs slow down the others.
  for (const client of options.seed % 7 === 0 ? ["retrier0", "retrier1", "retrier2"] : [])
    driver.begin(async () => repairRuns(api, client));
  driver.begin(async () => operate(api, "repairer"));
  changes?.start();
  await failUntil(world.now + faultPhaseMs);
  changes?.stop();
  heal(cluster);
  const repairMinority = breakMinority(cluster);
  const healthyFrom = world.now + recoveryMs;
  await pass(recoveryMs + healthyMs);
  repairMinority();
  driver.stop();
  target.isFaulty = false;
  scheduled.until = logTimeOf(cluster);
  await pass(recoveryMs);
  await passDuring(async () => {
    await deleteSchedules(api);
    await retryUntilDone(api, "operator", resume);
    await drained(api);
  });
  await pass(restMs);
  const drainedAt = chosen.slots;
  await pass(restMs);
  const idleSlots = chosen.slots - drainedAt;
  isOver = true;
  await pass(restMs);
  const query = { type: "leases", after: "", limit: 1 } as const;
  // A read makes idle replicas catch up.
  for (const node of cluster.replicas.values())
    node.ask({ type: "read", consistency: { type: "linearizable" }, query }, () => undefined);
  await pass(restMs);

  changes?.end();
  const history = new JobHistory(chosen, tuning.limits);
  checkQueueRules(history, world);
  target.check(history);
  checkRuns(history, api);
  checkSchedules(history, scheduled, api);
  const answers = new QueueAnswers(history, api, healthyFrom);
  for (const call of api.calls) answers.check(call);
  checkDeletions(history, api, isBusy);
  checkKeptKeys(history, api);
  for (const { client, sent, status, body, calledAt } of api.calls) {
    const told = `${client}'s ${sent.method} ${sent.path}: ${JSON.stringify(body)}`;
    if (json(body)["code"] === "internal") violated("U1", told);
    if (calledAt > healthyFrom && status !== null && (status >= 500 || status === 400)) violated("liveness", told);
  }
  for (const { region, store } of cluster.memberReplicas)
    if (store.digest() !== history.digest) violated("L2", `${region} ends with other rows than the log gives`);
  if (idleSlots > 0) violated("bounds", `idle workers added ${idleSlots} slots to the log`);
  return {
    traceHash: world.traceHash,
    events,
    simulatedMs: world.now - world.began,
    counts: { ...world.counts },
    slots: chosen.slots,
    operations: api.calls.length,
    answered: api.calls.filter(({ status }) => status !== null).length,
  };
}

const logTimeOf = ({ replicas }: Cluster): number =>
  Math.max(...[...replicas.values()].map(({ store }) => store.logTime));

/** Waits until no job is waiting or running. After a timeout, the checkers report the remaining jobs. */
async function drained(api: ApiDriver): Promise<void> {
  const end = api.now + drainMs;
  for (const path of ["/workflows/film", ...Object.keys(queues).map((queue) => `/queues/${queue}`)]) {
    for (; api.now < end; await api.pause(2_000)) {
      const { body } = await api.call("operator", { method: "GET", path });
      const { waiting = 0, running } = json(json(body)["jobs"] ?? json(body)["runs"]);
      if (waiting === 0 && running === 0) break;
    }
  }
}
