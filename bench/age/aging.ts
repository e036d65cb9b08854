/** Lets an app grow old, and counts what its namespace then costs. Used by `npm run bench -- age` and its test. */
import { limits } from "../../src/support/limits.ts";
import { digestAtOnce, drawUuids } from "../../test/support/gateway/http.ts";
import { lower } from "../../test/support/lower-limits.ts";
import { apps, type Round } from "./apps.ts";
import { Deployment, rowsByTable } from "./deployment.ts";

/** The rounds until the first count. They fill the history of 10,000 revisions, or the 1,000 kept slots. */
const roundsPerAge = { mixed: 200, renewing: 1_440 };
/** Beyond the longest retention time, which is that of dead jobs. */
export const ageMs = limits.jobs.deadJobsMs + 10 * 86_400_000;
/** The short form divides the rounds, and the limits that count rows, by this number. */
const shortening = 20;

export interface Aged {
  readonly counts: Readonly<Record<string, number>>;
  /** The rows of one replica by table, which show where a count grows. */
  readonly tables: Readonly<Record<string, number>>;
}

/** @returns the counts at `ageMs`, and at ten times that age. */
export async function age(name: keyof typeof apps, form: "full" | "short"): Promise<{ young: Aged; old: Aged }> {
  const divisor = form === "short" ? shortening : 1;
  const undo = [lowerRowLimits(divisor), digestAtOnce(), drawUuids(1)];
  try {
    const rounds = roundsPerAge[name] / divisor;
    const deployment = new Deployment();
    const round = await apps[name](deployment, ageMs / rounds / 1_000);
    await deployment.evict();
    const young = await countAfter(deployment, round, { from: 0, until: rounds, perAge: rounds });
    const old = await countAfter(deployment, round, { from: rounds, until: 10 * rounds, perAge: rounds });
    return { young, old };
  } finally {
    for (const restore of undo) restore();
  }
}

function lowerRowLimits(divisor: number): () => void {
  const { historyRevisions, unwrittenRows, clearedOutcomesPerApply, snapshotPageRows, pendingBatches } = limits.store;
  const { keptSlots, trimStep, spareVotes } = limits.log;
  const ofStore = { historyRevisions, unwrittenRows, clearedOutcomesPerApply, snapshotPageRows, pendingBatches };
  const all = Object.entries({ ...ofStore, keptSlots, trimStep, spareVotes });
  return lower(Object.fromEntries(all.map(([name, value]) => [name, Math.ceil(value / divisor)])));
}

interface Rounds {
  readonly from: number;
  readonly until: number;
  readonly perAge: number;
}

async function countAfter(deployment: Deployment, round: Round, { from, until, perAge }: Rounds): Promise<Aged> {
  const { world, cluster } = deployment;
  // A start rebuilds the delayed rows, whose number rises and falls. So the worst round of a whole age counts.
  let startRows = 0;
  for (let number = from; number < until; number += 1) {
    await world.run(world.began + ((number + 0.5) * ageMs) / perAge - world.now);
    await deployment.evict();
    const { rowsRead } = await deployment.count(async () => round(number));
    if (number >= until - perAge) startRows = Math.max(startRows, rowsRead);
  }
  const tables = rowsByTable(cluster.replica("wnam").sql);
  const acceptorTables = rowsByTable(cluster.acceptor("wnam").sql);
  await startReplicas(deployment);
  const backup = await deployment.count(async () => backUp(deployment));
  const region = await deployment.count(async () => fillEmptyReplica(deployment));
  const counts = {
    "rows in a replica": sumOf(tables),
    "rows in an acceptor": sumOf(acceptorTables),
    "a start and one round: rows read": startRows,
    "a backup: rows read": backup.rowsRead,
    "a backup: calls": backup.calls,
    "a new region: rows written": region.rowsWritten,
    "a new region: calls": region.calls,
  };
  return { counts, tables };
}

const sumOf = (tables: Aged["tables"]): number => Object.values(tables).reduce((sum, rows) => sum + rows, 0);

/** Keeps the rows that a start reads out of the next count. */
async function startReplicas({ cluster, world }: Deployment): Promise<void> {
  for (const replica of cluster.replicas.values()) replica.ask({ type: "status", digest: false }, () => undefined);
  await world.run(limits.store.awakeMs);
}

async function backUp(deployment: Deployment): Promise<void> {
  for (let path = "/backup"; ;) {
    const { cursor } = await deployment.send<{ readonly cursor: string | null }>("GET", path);
    if (cursor === null) return;
    path = `/backup?cursor=${encodeURIComponent(cursor)}`;
  }
}

/** Empties one replica. After the next write it loads a snapshot, as that of a new region does. */
async function fillEmptyReplica(deployment: Deployment): Promise<void> {
  const replica = deployment.cluster.replica("weur");
  replica.wipe();
  const { revision } = await deployment.send<{ readonly revision: number }>("PUT", "/kv/settings/0", "on");
  await deployment.until("the snapshot", () => replica.store.revision >= revision);
}
