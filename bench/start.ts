/** `npm run bench -- start`: how long a region's process needs to start, and how long its first requests take. */
import { startCluster } from "../src/launcher/cluster.ts";
import { engineFlags } from "../src/launcher/config.ts";
import { median, printHead, printTable } from "../test/support/measuring/report.ts";
import { putKey, urlOf } from "../test/support/processes/gateway.ts";
import { timed } from "./growth/fixture.ts";

const rounds = 9;

printHead(
  "npm run bench -- start",
  `Three region processes are killed and started again. Medians of ${rounds} rounds.\nworkerd has ${engineFlags}.`,
);
const cluster = await startCluster({ links: false });
try {
  const put = async (namespace: string): Promise<void> => {
    const { type } = await putKey(`${urlOf(cluster, "wnam")}/ns/${namespace}`, "key", "value");
    if (type !== "acknowledged") throw new Error(`a put has ended as ${type}`);
  };
  await put("old");
  const times = new Map<string, readonly number[]>();
  const measure = async (title: string, work: () => Promise<unknown>): Promise<void> =>
    void times.set(title, [...(times.get(title) ?? []), await timed(work)]);
  for (let round = 0; round < rounds; round += 1) {
    for (const { region } of cluster.regions) await cluster.kill(region);
    for (const { region } of cluster.regions) await measure("a process starts", async () => cluster.restart(region));
    await measure("the first put", async () => put("old"));
    await measure("the second put", async () => put("old"));
    await measure("the first put to a new namespace", async () => put(`new-${round}`));
  }
  printTable([["Step", "ms"], ...[...times].map(([title, all]) => [title, median(all).toFixed(0)])]);
} finally {
  await cluster.stop();
}
