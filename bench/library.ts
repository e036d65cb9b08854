/** `npm run bench -- library`: the rates of Synod's library, beside npm's `etcd3` and BullMQ. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { bundleClient } from "../scripts/package/bundles.ts";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { startChild } from "./child.ts";
import { Comparison } from "./comparison.ts";
import { loads as httpLoads } from "./http/loads.ts";
import { prepare } from "./http/send.ts";
import { startBullMq } from "./jobs/bullmq.ts";
import type { LibraryLoad, Target } from "./library/clients.ts";
import { keysOf, runBenchmark, withResources, type Report, type Run } from "./run.ts";
import { installedEtcd, leaderOf } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

interface Load {
  readonly title: string;
  readonly callers: readonly number[];
  readonly rival?: "etcd3" | "bullmq";
}

const loads: Readonly<Record<LibraryLoad, Load>> = {
  decisions: { title: httpLoads.decisions, callers: [1, 64, 512], rival: "etcd3" },
  puts: { title: httpLoads.puts, callers: [1, 64, 512], rival: "etcd3" },
  linearizable: { title: httpLoads.linearizable, callers: [1, 64, 512], rival: "etcd3" },
  locks: { title: "locks with their release", callers: [1, 64], rival: "etcd3" },
  add: { title: "adds to one counter", callers: [64] },
  limit: { title: "calls of one rate limit", callers: [64] },
  reserve: { title: "the same with `reserve: 100`", callers: [64] },
  enqueue: { title: "calls of `enqueue`", callers: [1, 64, 512], rival: "bullmq" },
};
const flags = { only: `of ${keysOf(loads).join(", ")} (all)` };

async function measure({ resources, isQuick, rounds, choices }: Run<keyof typeof flags>): Promise<Report> {
  const [only, etcdVersion] = [choices("only", keysOf(loads)) ?? keysOf(loads), installedEtcd()];
  const bullMq = only.includes("enqueue") ? await startBullMq(resources) : undefined;
  // The same file as `dist/index.js`, which may be older than the sources.
  const built = resources.subdirectory("library");
  await bundleClient("index", built);
  const [synod, etcd] = [await startSynodCluster(resources), await startEtcdMembers(resources)];
  for (const system of [synod, etcd]) await prepare(resources, system, 0);
  // Both libraries call their leader. Synod's is in the first region.
  const targets: readonly Target[] = [
    { type: "synod", module: join(built, "index.js"), url: synod.gateways[0] ?? "" },
    { type: "etcd3", url: await leaderOf(etcd) },
    ...(bullMq === undefined ? [] : [{ type: "bullmq", module: bullMq.module, port: bullMq.port } as const]),
  ];
  const [keys, jobs] = [new Comparison("library", "`etcd3`", rounds), new Comparison("enqueue", "BullMQ", rounds)];
  for (const name of only) {
    const { title, callers, rival } = loads[name];
    await withResources(async (own) => {
      const clients = await Promise.all(
        targets
          .filter(({ type }) => type === "synod" || type === rival)
          .map(async (target) => startChild<number>(own, "library/caller.ts", [target, name, randomUUID()])),
      );
      // A lone caller makes too few calls to get any code compiled.
      for (const ask of clients) await ask(["rate", 64, isQuick ? 0.5 : 6]);
      for (const count of callers) {
        const sides = clients.map((ask) => async () => {
          await ask(["rate", count, 0.25]);
          return ask(["rate", count, isQuick ? 1 : 2]);
        });
        await (rival === "bullmq" ? jobs : keys).add(title, count, sides);
      }
      for (const ask of clients) await ask(["verify"]);
    });
  }
  return {
    tables: { ...keys.tables, ...jobs.tables },
    ratios: [...keys.ratios, ...jobs.ratios],
    programs: [etcdVersion, ...(bullMq?.programs ?? [])],
  };
}

await runBenchmark({
  name: "library",
  method: `One Node process calls each library with its default options. Each caller waits for its result before its next call.
Synod and etcd have three processes, and BullMQ has one Redis. Needs etcd, redis-server and the npm registry.`,
  rounds: 3,
  flags,
  measure,
});
