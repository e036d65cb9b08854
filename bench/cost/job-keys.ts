/** Counts what the `key` of a job costs in a queue that deletes its done jobs after 100 seconds (SPEC J98). */
import { randomUUID } from "node:crypto";
import { limits } from "../../src/support/limits.ts";
import { Client, inTurn } from "../../test/support/cost/client.ts";
import type { Counted } from "../../test/support/cost/counted.ts";
import { wrote, type Counts } from "../../test/support/cost/counts.ts";
import { NodeSql } from "../../test/support/node-sql.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { smallLimits } from "../../test/support/store/driver.ts";
import { done, Jobs } from "../../test/support/store/job-driver.ts";
import { data, queueName } from "../jobs/contender.ts";
import { times } from "../run.ts";

export const jobsPerSecond = 100;
const jobsPerRequest = 10;
const countedJobs = 30 * jobsPerSecond;

async function addAndFinish(client: Client, count: number, hasKeys: boolean): Promise<void> {
  const queue = `/queues/${queueName}`;
  await client.ask("POST", `${queue}/jobs`, {
    jobs: times(count, () => ({ data, key: hasKeys ? randomUUID() : undefined })),
  });
  const { jobs } = JSON.parse(await client.ask("POST", `${queue}/claims`, { max: count })) as {
    readonly jobs: readonly { readonly id: string; readonly token: number }[];
  };
  await client.ask("POST", "/attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, done: null })) });
}

async function countLives(synod: Counted, hasKeys: boolean): Promise<Counts> {
  const client = new Client(synod.url, hasKeys ? "with-keys" : "without-keys");
  const { endedJobs, claimedJobs, keptKeysMs, keptKeysPeriodMs } = limits.jobs;
  await inTurn(endedJobs / claimedJobs, async () => addAndFinish(client, claimedJobs, hasKeys));

  const counts = await synod.count(async () => {
    const start = performance.now();
    await inTurn(countedJobs / jobsPerRequest, async (at) => {
      await pause(Math.max(0, start + (1000 * at * jobsPerRequest) / jobsPerSecond - performance.now()));
      await addAndFinish(client, jobsPerRequest, hasKeys);
    });
    await writePendingRows(synod, client);

    await synod.forward(keptKeysMs + keptKeysPeriodMs);
    // The write shows the replicas the new time. Their timer then deletes the keys.
    await client.put("later");
    await writePendingRows(synod, client);
  }, client.namespace);

  // In the long run each batch and each vote is deleted once.
  const deleted = (kind: string, table: string): Counts => ({
    [wrote(kind, table, "DELETE")]: counts[wrote(kind, table, "INSERT")] ?? 0,
  });
  return { ...counts, ...deleted("replica", "batches"), ...deleted("acceptor", "votes") };
}

/** A replica delays the writing of some rows (SPEC L28). A digest makes it write them. */
async function writePendingRows(synod: Counted, client: Client): Promise<void> {
  await synod.quiet();
  await client.ask("GET", "/status?digest=true");
}

export const countKeyedJobs = async (synod: Counted) =>
  [
    [{ title: "job without a key", times: countedJobs }, await countLives(synod, false)],
    [{ title: "job with a key", times: countedJobs }, await countLives(synod, true)],
  ] as const;

/** The growth of one store's database for each further key. Its history is short, so that nothing else grows. */
export function bytesOfKeptKey(): number {
  const sql = new NodeSql();
  const jobs = new Jobs({ limits: { ...smallLimits, endedJobs: limits.jobs.endedJobs } }, sql);
  const bytesAfter = (count: number): number => {
    for (let second = 0; second < count / jobsPerSecond; second += 1) {
      jobs.now += 1000;
      jobs.add(...times(jobsPerSecond, () => ({ data, key: randomUUID() })));
      const { jobs: names, token } = jobs.claim(jobsPerSecond);
      const reports = names.map((job) => ({ queue: jobs.queue, job, token, update: done() }));
      jobs.answer({ type: "report", reports }, "reported");
    }
    const pages = "(SELECT * FROM pragma_page_count) - (SELECT * FROM pragma_freelist_count)";
    return Number(sql.all(`SELECT (${pages}) * (SELECT * FROM pragma_page_size) AS bytes`)[0]?.["bytes"]);
  };

  // The first jobs fill the queue's list of done jobs.
  const before = bytesAfter(2 * limits.jobs.endedJobs);
  const keys = 100_000;
  return (bytesAfter(keys) - before) / keys;
}
