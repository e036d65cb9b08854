/** The rate at which handlers in a Worker, and `synod.work`, finish a backlog between distant regions. */
import { fileURLToPath } from "node:url";
import { Synod } from "../../src/client/index.ts";
import { startCluster } from "../../src/launcher/cluster.ts";
import { median, printHead, printTable } from "../../test/support/measuring/report.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { pause, urlOf } from "../../test/support/processes/gateway.ts";
import { data, times } from "./contender.ts";

const rtt = { "enam-wnam": 60, "enam-weur": 80, "weur-wnam": 140 };
const goal = 0.8;
/** A backlog lasts this many round trips at best. */
const depth = 20;

/** Times come from the log, and nothing polls meanwhile, because each request gives the replica a new invocation. */
async function rateOf(synod: Synod, name: "handled" | "pulled", concurrency: number): Promise<number> {
  const queue = synod.queue(name);
  await queue.update({ concurrency, paused: true });
  const jobs = await queue.add(times(depth * concurrency, () => ({ data })));
  const worker = name === "pulled" ? synod.work(name, { concurrency, sigterm: false }, () => null) : null;
  await queue.resume();
  await pause(2 * depth * rtt["enam-wnam"]);
  const endOf = async (at: number): Promise<number> => {
    const job = await synod.job(jobs.at(at)?.id ?? "", { wait: 60 });
    if (job.state !== "done") throw new Error(`the job ${job.id} is ${job.state}`);
    return Number(job.endedAt);
  };
  const ms = (await endOf(-1)) - (await endOf(concurrency - 1));
  await worker?.stop();
  return ((jobs.length - concurrency) * 1000) / ms;
}

export async function compareHandlers(resources: Resources, rounds: number): Promise<void> {
  const entry = fileURLToPath(new URL("app/worker.ts", import.meta.url));
  const dataDir = resources.subdirectory("handlers");
  const cluster = await startCluster({ regions: ["enam", "weur", "wnam"], rtt, entry, dataDir });
  resources.add(async () => cluster.stop());
  const synod = new Synod(urlOf(cluster, "enam"), { timeout: 120 });
  printHead(
    `npm run bench:jobs -- --only handlers --rounds ${rounds}`,
    `Jobs a second at round trips of 60 to 140 ms. The worker is in the leader's region. Medians of ${rounds} rounds.`,
  );
  const turn = async (concurrency: number): Promise<readonly number[]> => {
    const [handled, pulled] = [await rateOf(synod, "handled", concurrency), await rateOf(synod, "pulled", concurrency)];
    return [handled, pulled, handled / pulled];
  };
  // The first turn lets the runtimes compile their code.
  await turn(50);
  const lines = [["concurrency", "handlers", "synod.work", "ratio", "goal"]];
  for (const concurrency of [1, 6, 50]) {
    const turns: (readonly number[])[] = [];
    for (let round = 0; round < rounds; round += 1) turns.push(await turn(concurrency));
    const [handled = 0, pulled = 0, ratio = 0] = times(3, (at) => median(turns.map((one) => one[at] ?? 0)));
    const verdict = `≥ ${goal}: ${ratio >= goal ? "met" : "MISSED"}`;
    lines.push([String(concurrency), handled.toFixed(1), pulled.toFixed(1), ratio.toFixed(2), verdict]);
  }
  synod.close();
  printTable(lines);
}
