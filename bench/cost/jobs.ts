/**
 * Counts the whole life of a job, from its add to its deletion, in a namespace that deletes as much as it writes. Used by
 * `npm run cost` and `npm run bench -- jobs`.
 */
import { limits } from "../../src/support/limits.ts";
import { byClients, data, queueName } from "../jobs/contender.ts";
import { times } from "../run.ts";
import { synodAt } from "../jobs/synod.ts";
import { workOff, type Load } from "../jobs/turns.ts";
import { Probe, type Question } from "../probe.ts";
import type { Counted } from "../../test/support/cost/counted.ts";
import { wrote, type Counts } from "../../test/support/cost/counts.ts";

export const jobLives: readonly (Load & { readonly title: string })[] = [
  { title: "job, one client and one worker", clients: 1, batch: 1, calls: 100 },
  { title: "job, 64 clients and 64 workers", clients: 64, batch: 1, calls: 1280 },
  { title: "job, batches of 100", clients: 1, batch: 100, calls: 20 },
];

export class SteadyNamespace {
  readonly name = "steady";
  readonly #synod: Counted;

  constructor(synod: Counted) {
    this.#synod = synod;
  }

  get contender() {
    return synodAt(this.#synod.url, this.name);
  }

  /** An add without an idempotency key. */
  add(jobs: number): Question {
    const url = `${this.#synod.url}/ns/${this.name}/queues/${queueName}/jobs`;
    const body = jobs === 1 ? { data } : { jobs: times(jobs, () => ({ data })) };
    return { method: "POST", url, body: JSON.stringify(body), headers: { "content-type": "application/json" } };
  }

  /** Reaches all limits of retention: of ended jobs, of revisions, and of slots. */
  async fill(): Promise<void> {
    const rounds = limits.log.keptSlots + limits.log.trimStep;
    const probes = times(
      Math.ceil(Math.max(limits.store.historyRevisions, limits.jobs.endedJobs) / limits.log.keptSlots),
      () => new Probe(),
    );
    for (let round = 0; round < rounds; round += 1) await Promise.all(probes.map(async (one) => one.time(this.add(1))));
    for (const probe of probes) probe.close();
    await this.drain(rounds * probes.length);
    await this.age();
    // Each batch deletes several old ones, until only those beyond the limits are left.
    const probe = new Probe();
    await probe.times(rounds / 4, () => this.add(1));
    probe.close();
    await this.drain(rounds / 4);
  }

  /** Works on the jobs that wait. */
  async drain(jobs: number, workers = 1, concurrency = 100): Promise<void> {
    const queue = await this.contender.open(workers);
    const stop = await workOff(queue, concurrency, jobs);
    await stop();
    await queue.close();
  }

  /** Advances the clock, so that later batches delete the history and the idempotency keys of the earlier ones. */
  async age(): Promise<void> {
    await this.#synod.forward(limits.store.idempotencyLifeMs + limits.store.historyMs);
  }

  /** Adds jobs, and then works on them with the library's workers. */
  async countLives({ clients, batch, calls }: Load): Promise<Counts> {
    const probes = times(clients, () => new Probe());
    const counts = await this.#synod.count(async () => {
      await byClients(clients, calls, async (client) => probes[client]?.time(this.add(batch)));
      await this.drain(calls * batch, clients, batch);
    });
    for (const probe of probes) probe.close();
    // Old batches and votes are deleted at a pace that depends on their size. In the long run each inserted row is
    // deleted once.
    const deleted = (kind: string, table: string): Counts => ({
      [wrote(kind, table, "DELETE")]: counts[wrote(kind, table, "INSERT")] ?? 0,
    });
    return { ...counts, ...deleted("replica", "batches"), ...deleted("acceptor", "votes") };
  }
}
