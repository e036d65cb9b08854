/** `npm run bench -- calls`: a long list of decisions and a handover of `synod lock`, beside etcd and another checkout. */
import { basename, join, resolve } from "node:path";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { median } from "../test/support/measuring/report.ts";
import { etcdHandover, synodHandover } from "./calls/handover.ts";
import { etcdList, synodList } from "./calls/list.ts";
import { inTurns, medianRatio, type Turn } from "./comparison.ts";
import { progress, runBenchmark, whole, type Report, type Run } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

const calls = ["list", "handover"] as const;
const flags = {
  only: `of ${calls.join(", ")} (all)`,
  decisions: "the length of the list (10000)",
  waiters: "the commands that wait for the lock (10)",
  checkout: "another checkout of Synod, after npm ci, which takes turns with this one",
};

async function measure(run: Run<keyof typeof flags>): Promise<Report> {
  const { resources, rounds, isQuick } = run;
  const programs = [installedEtcd()];
  const wanted = run.choices("only", calls) ?? calls;
  const other = run.text("checkout");
  const roots = [join(import.meta.dirname, ".."), ...(other === undefined ? [] : [resolve(other)])];
  const synods = [];
  for (const root of roots) synods.push({ root, system: await startSynodCluster(resources, root) });
  const etcd = await startEtcdMembers(resources);

  const rivals = [...roots.slice(1).map((root) => basename(root)), "etcd"];
  const rows = [["Call", "Synod", ...rivals.flatMap((name) => [name, "Ratio"])]];
  async function compare(call: string, sides: readonly Turn<number>[]): Promise<void> {
    progress(call);
    const [own = [], ...others] = await inTurns(rounds, sides);
    const compared = others.flatMap((figures) => [whole(median(figures)), medianRatio(own, figures).toFixed(2)]);
    rows.push([call, whole(median(own)), ...compared]);
  }

  if (wanted.includes("list")) {
    const count = run.integer("decisions", isQuick ? 1_000 : 10_000);
    const sides = [];
    for (const { system } of synods) sides.push(await synodList(system, count));
    await compare(`a list of ${whole(count)} decisions, ms of processor`, [...sides, await etcdList(etcd, count)]);
  }
  if (wanted.includes("handover")) {
    const waiters = run.integer("waiters", isQuick ? 2 : 10);
    const sides = [];
    for (const { system, root } of synods) sides.push(await synodHandover(resources, system, root, waiters));
    await compare("a handover of `synod lock`, ms", [...sides, etcdHandover(resources, etcd, waiters)]);
  }
  return { tables: { calls: rows }, programs };
}

await runBenchmark({
  name: "calls",
  method: `Each system has three processes, and one turn in each round. A ratio is Synod's figure divided by the one before it.
The list has random ids, and is read over HTTP in pages of 1,000. etcd lists as many keys. Only the servers' time counts.
For the handover, commands that run \`true\` wait for one lock, and the time from its release to their end is divided by their
number. etcd's command is \`etcdctl lock\`.`,
  rounds: 5,
  flags,
  measure,
});
