/** `npm run bench -- jobs`: how fast the workers of Synod and of BullMQ finish jobs. */
import { limits } from "../src/support/limits.ts";
import { startCounted } from "../test/support/cost/counted.ts";
import { Comparison } from "./comparison.ts";
import { SteadyNamespace } from "./cost/jobs.ts";
import { startBullMq } from "./jobs/bullmq.ts";
import { data } from "./jobs/contender.ts";
import { ratesOf } from "./jobs/turns.ts";
import { progress, runBenchmark, type Report, type Run } from "./run.ts";

const loads = [
  { title: "jobs done, one at a time in each worker", rate: "worked", clients: 64, batch: 1, jobs: 3_840 },
  { title: "jobs done, with `concurrency: 64`", rate: "worked", clients: 1, batch: 64, jobs: 6_400 },
  { title: "jobs done, with `concurrency: 100`", rate: "worked", clients: 8, batch: 100, jobs: 6_400 },
  { title: "jobs added in batches of 100", rate: "added", clients: 8, batch: 100, jobs: 6_400 },
] as const;

async function measure({ resources, isQuick, rounds }: Run): Promise<Report> {
  const { contender: bullMq, programs } = await startBullMq(resources);
  const synod = await startCounted(resources.subdirectory("synod"));
  resources.add(synod.single.stop);
  const steady = new SteadyNamespace(synod);
  if (!isQuick) {
    progress("filling both queues");
    await steady.fill();
    await ratesOf(bullMq, { clients: 8, batch: 100, calls: limits.jobs.endedJobs / 100 });
  }
  const comparison = new Comparison("jobs", "BullMQ", rounds);
  for (const { title, rate, clients, batch, jobs } of loads) {
    const sides = [steady.contender, bullMq].map((contender) => async () => {
      await steady.age();
      return (await ratesOf(contender, { clients, batch, calls: jobs / batch / (isQuick ? 4 : 1) }))[rate];
    });
    await comparison.add(title, clients, sides);
  }
  return { tables: comparison.tables, ratios: comparison.ratios, programs };
}

await runBenchmark({
  name: "jobs",
  method: `Synod stores three copies in one process. Redis stores one, with appendfsync always. Needs redis-server and the npm registry.
Jobs have ${JSON.stringify(data).length} bytes. Both queues keep ${limits.jobs.endedJobs} ended jobs, and delete one for each new one. Synod also deletes its history.`,
  rounds: 3,
  measure,
});
