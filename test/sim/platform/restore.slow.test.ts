/** A backup and a restore in place through the public API, while a client writes, and regions and objects fail. */
import { expect, it, onTestFinished } from "vitest";
import { evictAcceptor, evictReplica, overload, regionDown, replicaZombie } from "../faults/machines.ts";
import { digestAtOnce, drawUuids, type HttpAnswer } from "../../support/gateway/http.ts";
import { World } from "../world.ts";
import { Stage, type Call } from "./stage.ts";

interface Entry {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
}

interface Page {
  readonly revision: number;
  readonly logTime: number;
  readonly lines: readonly ({ readonly type: string } & Entry)[];
  readonly cursor: string | null;
}

/** Repeats the request as the command does. @returns null if the state of a backup is gone. */
async function insist<Json>(stage: Stage, call: Call): Promise<Json | null> {
  for (let attempt = 0; attempt < 100; attempt += 1) {
    const answers: (HttpAnswer | null)[] = [];
    stage.send(stage.world.pick(stage.cluster.regions), call, (answer) => answers.push(answer));
    await stage.passUntil(() => answers.length > 0, 10_000, 10);
    const [answer = null] = answers;
    if (answer !== null && answer.status < 300) return JSON.parse(answer.text) as Json;
    if (answer?.text.includes("backup-gone") === true) return null;
    expect([503, 429], answer?.text).toContain(answer?.status ?? 503);
    await stage.pass(200);
  }
  throw new Error(`${call.method} ${call.path} does not succeed`);
}

async function backUp(stage: Stage): Promise<Page> {
  const lines: Page["lines"][number][] = [];
  for (let path = "/backup"; ;) {
    const page = await insist<Page>(stage, { method: "GET", path });
    if (page === null) return backUp(stage);
    lines.push(...page.lines);
    if (page.cursor === null) return { ...page, lines };
    path = `/backup?cursor=${encodeURIComponent(page.cursor)}`;
  }
}

/** @returns a function that ends the repetition. */
function every(world: World, ms: number, act: () => void): () => void {
  let isOver = false;
  const turn = (): void => {
    if (isOver) return;
    act();
    world.after(world.between(ms / 2, 2 * ms), turn);
  };
  turn();
  return () => void (isOver = true);
}

it.each([1, 2, 3, 4])(
  "[Y2] [Y7] [Y8] every replica ends with the backup and the later writes, seed %i",
  async (seed) => {
    for (const putBack of [digestAtOnce(), drawUuids(seed)]) onTestFinished(putBack);
    const world = new World(seed);
    const stage = new Stage(world, { limits: { backupPageRows: 4 } });
    const { cluster } = stage;
    for (let at = 0; at < 8; at += 1) await stage.call({ method: "PUT", path: `/kv/old/${at}`, body: {} });

    const acknowledged = new Map<string, number>();
    let writes = 0;
    const stopWrites = every(world, 300, () => {
      const key = `new/${(writes += 1)}`;
      stage.send(world.pick(cluster.regions), { method: "PUT", path: `/kv/${key}`, body: {} }, (answer) => {
        if (answer !== null && answer.status < 300) acknowledged.set(key, Number(answer.headers.get("synod-revision")));
      });
      world.stir();
    });
    const wipe = { inject: (): void => cluster.replica(cluster.dataLossRegions[0] ?? "").wipe() };
    const faults = [regionDown, evictReplica, evictAcceptor, overload, replicaZombie, wipe];
    const stopFaults = every(world, 1_000, () => world.pick(faults).inject(cluster));

    await stage.pass(1_500);
    const { revision, logTime, lines } = await backUp(stage);
    await stage.pass(1_500);
    const staged = "/restore/staged/r";
    await insist(stage, { method: "PUT", path: staged, body: { revision, logTime, replace: true } });
    for (const [page, line] of lines.entries()) {
      await insist(stage, { method: "PUT", path: `${staged}/pages/${page}`, body: line });
      await stage.pass(100);
    }
    await insist(stage, { method: "POST", path: `${staged}/finish`, body: { pages: lines.length } });
    await stage.pass(3_000);
    stopFaults();
    await stage.pass(10_000);
    stopWrites();
    await stage.pass(20_000);

    const first = stage.foremost.store.restores.last?.revision ?? 0;
    const listed = await insist<{ readonly keys: readonly Entry[] }>(stage, { method: "GET", path: "/kv?limit=1000" });
    const keys = listed?.keys ?? [];
    const described = (all: readonly Entry[]) => all.map(({ key, value, modRevision }) => [key, value, modRevision]);
    const saved = lines.filter(({ type }) => type === "key");
    // A write that was under way may be applied again after the switch (Y5).
    const later = new Set(keys.filter(({ modRevision }) => modRevision > first).map(({ key }) => key));
    expect(described(keys.filter(({ key }) => !later.has(key)))).toEqual(described(saved));
    const between = (low: number, high: number) =>
      [...acknowledged].filter(([, at]) => at > low && at <= high).map(([key]) => key);
    expect(saved.map(({ key }) => key)).toEqual(expect.arrayContaining(between(0, revision)));
    expect([...later]).toEqual(expect.arrayContaining(between(first, Infinity)));
    expect([between(revision, first).length, between(first, Infinity).length]).not.toContain(0);
    expect(new Set(stage.replicas.map(({ store }) => store.digest())).size).toBe(1);
  },
);
