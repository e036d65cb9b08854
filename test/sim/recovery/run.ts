/**
 * One simulated recovery with the real commands: the odd seeds of `npm run sim -- --mode restart`. After backups and partitions
 * (`episodes.ts`), a majority loses the storage of all namespaces. The operator then runs a command until it succeeds,
 * among faults and clients, and may kill it at any step. `judge.ts` checks the result. `total-loss.ts` follows.
 */
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { limits } from "../../../src/support/limits.ts";
import { findPrincipal } from "../../../workers/features/tokens/lookup.ts";
import { json } from "../actors/api/answers.ts";
import { ApiDriver, type ApiCall } from "../actors/api/driver.ts";
import { Driver } from "../actors/driver.ts";
import { amongChanges } from "../changes/changes.ts";
import { enableFaults, faultNames, heal, injectFault } from "../faults/all.ts";
import { setClocks } from "../faults/clocks.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { RunOptions, RunResult } from "../run-options.ts";
import { drawSwarm, withCities } from "../swarm.ts";
import { violated } from "../violated.ts";
import { World } from "../world.ts";
import { Clients, isOk } from "./clients.ts";
import { clientNamespaces, Deployment } from "./deployment.ts";
import { beforeTheLoss, hideNewNamespace, type Stage } from "./episodes.ts";
import { judge, type Evidence } from "./judge.ts";
import { Operator, type CommandLine, type Killer } from "./operator.ts";
import { readSources } from "./sources.ts";
import { loseEverything } from "./total-loss.ts";

const faultPhaseMs = 20_000;
/** No run takes this long unless it hangs. */
const longestRunMs = 900_000;
/** How often the command may fail without any fault. */
const calmAttempts = 2;

/** The steps before which a command is killed. */
export const killPoints = {
  file: /^file$/,
  acceptors: /restore\/acceptors$/,
  begin: /^PUT .*restore\/staged\/[^/]+$/,
  page: /\/pages\//,
  decisions: /restore\/decisions$/,
  finish: /\/finish$/,
};

/** @throws {Error} naming the broken rules. */
export async function simulateRecovery(options: RunOptions, tuning: Tuning): Promise<RunResult> {
  const world = new World(options.seed, options.trace ?? null);
  const swarm = options.swarm ?? amongChanges(world, drawSwarm(world, faultNames, options.clocks));
  const deployment = new Deployment(world, withCities(swarm, options.seed), tuning);
  for (const cluster of deployment.clusters.values()) setClocks(cluster);
  const driver = new Driver(deployment.first);
  const api = new ApiDriver(driver, options.seed);
  const operator = new Operator(deployment.first, options.seed);
  const state = { hasEnded: false, events: 0, slots: 0 };
  try {
    driver.begin(async () => {
      const stage = { deployment, api, clients: new Clients(api), operator };
      const evidence = await live(stage, options.seed % 40 === 19 ? hideNewNamespace : beforeTheLoss);
      const broken = judge(evidence);
      if (broken.length > 0) throw new Error(broken.join("\n"));
      state.slots = deployment.slots;
      await recoverUnlisted(stage, evidence);
      await loseEverything(stage);
      state.hasEnded = true;
    });
    while (!state.hasEnded) {
      if (world.now > world.began + longestRunMs) violated("liveness", `the run does not end: ${operator.output}`);
      world.after(0, () => world.stir());
      state.events += await world.run(1_000);
    }
  } finally {
    operator.end();
  }
  return {
    traceHash: world.traceHash,
    events: state.events,
    simulatedMs: world.now - world.began,
    counts: { ...world.counts },
    slots: state.slots,
    operations: api.calls.length,
    answered: api.calls.filter(({ status }) => status !== null).length,
  };
}

/** @param history what happens before the loss. Chance alone almost never hides a namespace, so some seeds do that on purpose. */
async function live(stage: Stage, history: (stage: Stage) => Promise<void>): Promise<Evidence> {
  const { deployment, api, clients, operator } = stage;
  const { world, survivors } = deployment;
  await history(stage);
  deployment.loseMajority();
  const lost = world.now;
  world.count(`loss-with-${survivors.length}-of-${deployment.first.regions.length}-left`);
  // Messages of the lost regions are still under way. What a survivor has only in memory is no source.
  await api.pause(limits.log.decisionMs);
  if (history === hideNewNamespace)
    for (const region of survivors) deployment.clusters.get(systemNamespace)?.replica(region).setUp(true);
  for (const cluster of deployment.clusters.values()) for (const region of survivors) cluster.replica(region).restart();
  const [settled, sources] = [world.now, readSources(deployment, operator.directory, clients.decisions)];
  deployment.first.network.heal();

  const hasBackup = [...sources.values()].some(({ backups }) => backups.length > 0);
  await recoverUnderFaults(stage, await chooseCommand(stage, hasBackup));
  const recovered = world.now;
  await api.pause(3_000);
  api.driver.stop();
  await api.pause(7_000);
  deployment.restartGateways();
  return { world, calls: api.calls, sources, times: { lost, settled, recovered }, ...(await finalState(stage)) };
}

/** `synod recover`, sometimes after the operator has saved one survivor. */
async function chooseCommand({ deployment, operator }: Stage, hasBackup: boolean): Promise<CommandLine> {
  const { world, survivors } = deployment;
  if (hasBackup && world.chance(0.2))
    await operator.run(["backup", operator.directory, "--all", "--replica", world.pick(survivors)]);
  return ["recover", operator.directory, "--yes"];
}

function drawKiller(world: World): Killer {
  const [name, pattern] = world.pick(Object.entries(killPoints));
  const chance = name === "file" ? 0.03 : 0.4;
  return (step) => {
    const isKilled = pattern.test(step) && world.chance(chance);
    if (isKilled) world.count(`killed-before-${name}`);
    return isKilled;
  };
}

async function recoverUnderFaults({ deployment, api, operator }: Stage, command: CommandLine): Promise<void> {
  const { world } = deployment;
  const clusters = [...deployment.clusters.values()];
  const state = { isCalm: false };
  const calm = (): void => {
    state.isCalm = true;
    operator.conditions.chance = 0;
    for (const cluster of clusters) heal(cluster);
  };
  operator.conditions.chance = world.pick([0, 0.03]);
  for (const cluster of clusters) enableFaults(cluster);
  world.after(faultPhaseMs, calm);
  api.driver.begin(async () => {
    for (; !state.isCalm; await api.pause(world.between(500, 4_000))) injectFault(world.pick(clusters));
  });
  for (let [kills, failures] = [world.pick([0, 1, 2, 3]), 0]; ; kills -= 1) {
    const { isCalm } = state;
    const code = await operator.run(command, kills > 0 ? drawKiller(world) : undefined);
    if (code === 0) break;
    failures += code !== null && isCalm ? 1 : 0;
    if (failures > calmAttempts) violated("liveness", `synod ${command[0]} does not succeed: ${operator.output}`);
    // Clients meet the unfinished state.
    await api.pause(world.between(200, 3_000));
  }
  if (!state.isCalm) world.count("recovered-under-faults");
  calm();
}

/** The recovery may have lost the name of a new namespace. The command then advises the operator to name it. */
async function recoverUnlisted({ deployment, operator }: Stage, { keys, sources }: Evidence): Promise<void> {
  if (keys.has("shop") || sources.get("shop")?.isKnown === true) return;

  deployment.world.count("unlisted-namespace-recovered");
  const code = await operator.run(["recover", operator.directory, "--namespace", "shop", "--yes"]);
  if (code !== 0) violated("liveness", `a named namespace is not recovered: ${operator.output}`);
}

/** Reads everything through gateways that have cached nothing. */
async function finalState({ deployment, api, clients }: Stage): Promise<Pick<Evidence, "keys" | "listed" | "tokens">> {
  const get = async (path: string): Promise<ApiCall> => {
    for (let attempt = 1; ; attempt += 1) {
      const call = await api.call("final", { method: "GET", path });
      if (attempt === 3 || (call.status ?? 500) < 500) return call;
      // Only the last attempt counts.
      api.calls.splice(api.calls.indexOf(call), 1);
    }
  };
  const all = async (path: string, field: string, name: string): Promise<readonly string[] | null> => {
    const found: string[] = [];
    for (let query = ""; ;) {
      const call = await get(`${path}${query}`);
      if (!isOk(call)) return null;
      const { [field]: items, cursor } = json(call.body);
      found.push(...(items as readonly Record<string, string>[]).map((item) => item[name] ?? ""));
      if (typeof cursor !== "string") return found;
      query = `?cursor=${encodeURIComponent(cursor)}`;
    }
  };
  // This comes first, because a gateway lists each namespace that it sees.
  const listed = (await all("/namespaces", "namespaces", "name")) ?? [];
  const keys = new Map<string, readonly string[]>();
  for (const namespace of clientNamespaces) {
    const found = await all(`/ns/${namespace}/kv`, "keys", "key");
    if (found !== null) keys.set(namespace, found);
  }
  await Promise.all(clients.decisions.map(get));
  const gateway = deployment.first.gateway(deployment.world.pick(deployment.first.regions));
  const tokens = clients.tokens.map(async (token) => {
    const secret = String(json(token.creation.body)["secret"]);
    const heard = await api.driver.hear(
      (tell) => gateway.serve(async (context) => findPrincipal(context, secret), tell),
      10_000,
    );
    return { ...token, works: heard?.type === "answer" };
  });
  return { keys, listed, tokens: await Promise.all(tokens) };
}
