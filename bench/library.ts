/** `npm run bench -- library`: the rates of Synod's library, beside npm's `etcd3` and BullMQ. See also `writes.ts`. */
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { Comparison } from "./comparison.ts";
import { loads as httpLoads } from "./http/loads.ts";
import { prepare } from "./http/send.ts";
import { startBullMq } from "./jobs/bullmq.ts";
import type { LibraryLoad, WriteLoad } from "./library/clients.ts";
import { compareLibraries, targetsOf, type Load } from "./library/compare.ts";
import { keysOf, runBenchmark, type Report, type Run } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

const loads: Readonly<Record<Exclude<LibraryLoad, WriteLoad>, Load>> = {
  linearizable: { title: httpLoads.linearizable, callers: [1, 64, 512], rival: "etcd3" },
  locks: { title: "locks with their release", callers: [1, 64], rival: "etcd3" },
  add: { title: "adds to one counter", callers: [64] },
  limit: { title: "calls of one rate limit", callers: [64] },
  reserve: { title: "the same with `reserve: 100`", callers: [64] },
  enqueue: { title: "calls of `enqueue`", callers: [1, 64, 512], rival: "bullmq" },
};
const flags = { only: `of ${keysOf(loads).join(", ")} (all)` };

async function measure(run: Run<keyof typeof flags>): Promise<Report> {
  const { resources, rounds, choices } = run;
  const [only, etcdVersion] = [choices("only", keysOf(loads)) ?? keysOf(loads), installedEtcd()];
  const bullMq = only.includes("enqueue") ? await startBullMq(resources) : undefined;
  const [synod, etcd] = [await startSynodCluster(resources), await startEtcdMembers(resources)];
  for (const system of [synod, etcd]) await prepare(resources, system, 0);
  const targets = await targetsOf(run, synod, etcd);
  if (bullMq !== undefined) targets.push({ type: "bullmq", module: bullMq.module, port: bullMq.port });
  const [keys, jobs] = [new Comparison("library", "`etcd3`", rounds), new Comparison("enqueue", "BullMQ", rounds)];
  for (const name of only)
    await compareLibraries(run, loads[name].rival === "bullmq" ? jobs : keys, targets, name, loads[name]);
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
