/** `npm run bench -- start`: how long a region's process needs to start, and how long its first requests take. */
import { startCluster } from "../src/launcher/cluster.ts";
import { median } from "../test/support/measuring/report.ts";
import { putKey, urlOf } from "../test/support/processes/gateway.ts";
import { runBenchmark, timed, whole, type Report, type Run } from "./run.ts";

async function measure({ resources, rounds }: Run): Promise<Report> {
  const cluster = await startCluster({ links: false, dataDir: resources.subdirectory("synod") });
  resources.add(cluster.stop);
  const put = async (namespace: string): Promise<void> => {
    const { type } = await putKey(`${urlOf(cluster, "wnam")}/ns/${namespace}`, "key", "value");
    if (type !== "acknowledged") throw new Error(`a put has ended as ${type}`);
  };
  await put("old");
  const steps = new Map<string, readonly number[]>();
  const step = async (title: string, work: () => Promise<unknown>): Promise<void> =>
    void steps.set(title, [...(steps.get(title) ?? []), await timed(work)]);
  for (let round = 0; round < rounds; round += 1) {
    for (const { region } of cluster.regions) await cluster.kill(region);
    for (const { region } of cluster.regions) await step("one process starts", async () => cluster.restart(region));
    await step("the first put", async () => put("old"));
    await step("the second put", async () => put("old"));
    await step("the first put to a new namespace", async () => put(`new-${round}`));
  }
  return { tables: { start: [["Step", "ms"], ...[...steps].map(([title, all]) => [title, whole(median(all))])] } };
}

await runBenchmark({
  name: "start",
  method: "Three region processes are killed and started again.",
  rounds: 9,
  measure,
});
