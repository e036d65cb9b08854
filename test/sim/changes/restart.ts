/**
 * One simulated run in which a majority loses its storage: the even seeds of `npm run sim -- --mode restart`. Cluster and
 * faults are those of `../run.ts`. Two operators restart the namespace, and one restores a backup that has only decisions. The usual checkers
 * assume one log, so this run has its own (`lineages.ts`, and the clients' answers below).
 */
import { json } from "../actors/api/answers.ts";
import { ApiDriver, type ApiCall, type Sent } from "../actors/api/driver.ts";
import { Driver } from "../actors/driver.ts";
import { Cluster } from "../cluster.ts";
import { enableFaults, faultNames, heal, injectFault } from "../faults/all.ts";
import { setClocks } from "../faults/clocks.ts";
import type { Tuning } from "../nodes/replica-instance.ts";
import type { RunOptions, RunResult } from "../run-options.ts";
import { drawSwarm, withCities } from "../swarm.ts";
import { violated } from "../violated.ts";
import { World } from "../world.ts";
import { amongChanges } from "./changes.ts";
import { Lineages } from "./lineages.ts";

const faultPhaseMs = 25_000;
/** For the operator to finish after the faults. One request for a restart may take 20 s. */
const recoveryMs = 60_000;
/** Decisions that the backup has, and others. */
const savedIds = ["s0", "s1"];
const openIds = ["d0", "d1", "d2"];

const isOk = ({ status }: ApiCall): boolean => status !== null && status < 300;
const revisionOf = ({ headers }: ApiCall): number => Number(headers.get("synod-revision"));

/** @throws {Error} naming the broken rule. */
export async function simulateRestart(options: RunOptions, tuning: Tuning): Promise<RunResult> {
  const world = new World(options.seed, options.trace ?? null);
  const swarm = options.swarm ?? amongChanges(world, drawSwarm(world, faultNames, options.clocks));
  const lineages = new Lineages(world, (point) => strike(point));
  const cluster = new Cluster(world, withCities(swarm, options.seed), tuning, lineages);
  setClocks(cluster);
  const driver = new Driver(cluster);
  const api = new ApiDriver(driver, options.seed);
  const { regions } = cluster;
  const times = { lost: Infinity, healed: Infinity, restored: Infinity };
  let events = 0;
  const pass = async (ms: number): Promise<void> => {
    world.after(0, () => world.stir());
    events += await world.run(ms);
  };
  const passUntil = async (holds: () => boolean, what: string): Promise<void> => {
    for (const end = world.now + recoveryMs; !holds(); await pass(250)) if (world.now > end) violated("liveness", what);
  };
  function strike(point: string): void {
    if (world.now >= times.healed || !world.chance(0.3)) return;
    world.count(`struck-${point}`);
    world.after(0, () => {
      for (const region of regions) if (world.chance(0.7)) cluster.gateway(region).restart();
      for (const node of cluster.acceptorsIn(world.pick(regions))) node.restart();
    });
  }
  const succeed = async (sent: Sent): Promise<ApiCall> => {
    for (; ; await api.pause(200)) {
      const call = await api.call("operator", sent);
      if (isOk(call)) return call;
      if ((call.status ?? 500) < 500 && !call.isIncomplete)
        violated("Y1", `${sent.path}: ${JSON.stringify(call.body)}`);
    }
  };

  const spared = world.pick(regions.map((_, at) => at));
  const lost = [...regions, ...regions].slice(spared + 1, spared + 1 + (regions.length + 1) / 2);
  const backup: {
    readonly type: "decision";
    readonly id: string;
    readonly value: string;
    readonly proposal: string;
  }[] = [];
  driver.begin(async () => {
    await succeed({ method: "PUT", path: "/kv/before", body: "x" });
    for (const id of savedIds) {
      // The survivors miss the last decision, so only the backup has it unless a change copies it.
      for (const region of regions) cluster.setUp(region, id !== savedIds.at(-1) || lost.includes(region));
      await succeed({ method: "PUT", path: `/decisions/${id}`, body: "saved" });
      backup.push({ type: "decision", id, value: "saved", proposal: "p" });
    }
  });
  await passUntil(() => backup.length === savedIds.length, "the namespace does not begin");
  await pass(1_000);
  for (const region of regions) cluster.setUp(region, true);
  const nextId = (): string => world.pick(world.now < times.lost ? openIds : [...savedIds, ...openIds]);
  const repeat = (client: string, sentOf: (mark: string) => Sent): void =>
    driver.begin(async () => {
      for (let count = 0; driver.running; await api.pause(world.between(100, 900)))
        await api.call(client, sentOf(`${client}${(count += 1)}`));
    });
  for (const client of ["v", "w"]) repeat(client, (mark) => ({ method: "PUT", path: `/kv/${mark}`, body: "x" }));
  for (const client of ["p", "q"])
    repeat(client, (mark) => ({ method: "PUT", path: `/decisions/${nextId()}`, body: mark }));

  // The loss comes before, during or after an ordinary change.
  if (world.chance(0.7)) {
    const change = {
      method: "POST",
      path: "/regions",
      body: { regions, epoch: 0, allowSharedDataCentre: true },
    } as const;
    driver.begin(async () => {
      await api.call("changer", change);
    });
  }
  await pass(world.between(100, 2_500));
  for (const region of lost) {
    for (const node of cluster.acceptorsIn(region)) if (node.storage.storedIdentity !== null) node.empty();
    cluster.replica(region).wipe();
  }
  times.lost = world.now;
  const saved = Math.max(...api.calls.filter(({ sent }) => sent.path.startsWith("/kv/")).map(revisionOf));

  const restart = async (): Promise<void> => {
    while (times.restored === Infinity) {
      if (json((await succeed({ method: "POST", path: "/restore/acceptors" })).body)["closed"] === true) return;
      await api.pause(200);
    }
  };
  driver.begin(restart);
  driver.begin(async () => {
    await restart();
    await succeed({ method: "PUT", path: "/restore/staged/r", body: { revision: saved, logTime: 0, replace: true } });
    await succeed({
      method: "POST",
      path: "/restore/decisions",
      body: backup.map((line) => JSON.stringify(line)).join("\n"),
    });
    await succeed({ method: "POST", path: "/restore/staged/r/finish", body: { pages: 0 } });
    times.restored = world.now;
    if (world.now < times.healed) world.count("restored-under-faults");
  });
  enableFaults(cluster);
  for (const end = world.now + faultPhaseMs; world.now < end; injectFault(cluster))
    await pass(world.between(50, 4_000));
  heal(cluster);
  times.healed = world.now;
  await passUntil(() => times.restored < Infinity, "the restore does not end");
  await pass(8_000);
  const healthyFrom = world.now;
  await pass(3_000);
  driver.stop();
  await pass(8_000);

  const listings: ApiCall[] = [];
  driver.begin(async () => void listings.push(await succeed({ method: "GET", path: "/kv?prefix=&limit=1000" })));
  const query = { type: "position" } as const;
  for (const node of cluster.replicas.values())
    node.ask({ type: "read", consistency: { type: "linearizable" }, query }, () => undefined);
  await pass(5_000);
  await passUntil(() => listings.length > 0, "the keys cannot be listed");
  const keys = (json(listings[0]?.body)["keys"] as readonly { readonly key: string }[]).map(({ key }) => `/kv/${key}`);
  checkAnswers(api.calls, { ...times, healthyFrom }, keys);
  if (new Set([...cluster.replicas.values()].map(({ store }) => store.digest())).size > 1)
    violated("M23", "the replicas end with different rows");
  return {
    traceHash: world.traceHash,
    events,
    simulatedMs: world.now - world.began,
    counts: { ...world.counts },
    slots: lineages.slots,
    operations: api.calls.length,
    answered: api.calls.filter(({ status }) => status !== null).length,
  };
}

/** @param keys the paths of those that exist at the end. */
function checkAnswers(
  calls: readonly ApiCall[],
  times: { readonly lost: number; readonly healthyFrom: number },
  keys: readonly string[],
): void {
  const writes = calls.filter((call) => call.sent.path.startsWith("/kv/") && isOk(call));
  const [before, since] = [
    writes.filter(({ returnedAt }) => (returnedAt ?? 0) <= times.lost),
    writes.filter(({ calledAt }) => calledAt > times.lost),
  ];
  if (since.length === 0) violated("liveness", "no write has succeeded since the loss");
  const highest = Math.max(...before.map(revisionOf));
  for (const call of since) {
    if (!keys.includes(call.sent.path)) violated("M17", `${call.sent.path} was written after the loss, and is gone`);
    if (revisionOf(call) <= highest)
      violated("Y2", `${call.sent.path} has revision ${revisionOf(call)} after ${highest}`);
  }
  for (const { sent } of before)
    if (keys.includes(sent.path)) violated("M23", `${sent.path} of the lost log still exists`);
  for (const id of [...savedIds, ...openIds]) {
    const told = calls.filter(
      (call) => call.sent.path === `/decisions/${id}` && isOk(call) && call.calledAt > times.lost,
    );
    // A gateway may have cached a decision of the lost lineage that the backup lacks.
    const old = calls
      .filter((call) => call.sent.path === `/decisions/${id}` && call.calledAt <= times.lost)
      .map(({ sent }) => sent.body);
    const values = new Set(told.map(({ body }) => json(body)["value"]).filter((value) => !old.includes(value)));
    const isSaved = savedIds.includes(id);
    if (values.size > (isSaved ? 0 : 1)) violated(isSaved ? "Y1" : "C2", `${id} became ${[...values].join(" and ")}`);
  }
  for (const { client, sent, status, body, calledAt } of calls) {
    const told = `${client}'s ${sent.method} ${sent.path}: ${JSON.stringify(body)}`;
    if (json(body)["code"] === "internal") violated("U1", told);
    if (calledAt > times.healthyFrom && status !== null && status >= 500) violated("liveness", told);
  }
}
