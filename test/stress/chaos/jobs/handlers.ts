/** Hosts the workers and clients of `test/support/handlers` in a chaos run. Their judge checks when handlers really run. */
import { seededRandom } from "../../../../src/support/random.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Actor } from "../../../support/handlers/actor.ts";
import { clients } from "../../../support/handlers/clients.ts";
import type { Observation } from "../../../support/handlers/evidence.ts";
import { countHappenings, judgeHandlers } from "../../../support/handlers/judge.ts";
import { readStored, setUp, unfinished } from "../../../support/handlers/setup.ts";
import { pause } from "../clients/pause.ts";
import { finding, type Finding } from "../judge/finding.ts";
import { actorAt } from "./actor.ts";
import { Workers } from "./workers.ts";

/** Far more than a slow machine needs for the rarest event, or for the remaining jobs. */
const timeLimitMs = 300_000;

export class Handlers {
  readonly workers = new Workers<Observation>("handler-worker.ts");
  #load: Promise<unknown> = Promise.resolve();
  #isOver = false;

  async start(urls: readonly string[], seed: number): Promise<void> {
    await setUp(this.#actor(urls[0] ?? "", seed));
    for (const [at, url] of urls.slice(0, 2).entries()) this.workers.start([url], seededRandom(seed * 100 + 50 + at));
    const loops = Object.values(clients(limits.jobs.bulkJobsPerStep)).map(async (round, at) => {
      const actor = this.#actor(urls[at % urls.length] ?? "", seed * 100 + 60 + at);
      while (!this.#isOver) await round(actor);
    });
    this.#load = Promise.all(loops);
  }

  /** Call after the faults. The load goes on until everything has happened that the checks need. */
  async judge(url: string): Promise<{ counts: Readonly<Record<string, number>>; findings: readonly Finding[] }> {
    const { seen } = this.workers;
    const actor = this.#actor(url, 0);
    for (const end = Date.now() + timeLimitMs; Date.now() < end; await pause(5_000)) {
      if (!Object.values(countHappenings(seen, await readStored(actor, seen))).includes(0)) break;
    }
    this.#isOver = true;
    await this.#load;
    let left = await unfinished(actor, seen);
    for (const end = Date.now() + timeLimitMs; left !== null && Date.now() < end; await pause(1_000))
      left = await unfinished(actor, seen);
    await this.workers.stop();
    const stored = await readStored(actor, seen);
    const counts = countHappenings(seen, stored);
    const missing = Object.entries(counts).flatMap(([what, times]) => (times === 0 ? `never happened: ${what}` : []));
    const findings = [
      ...judgeHandlers(seen, stored).map(({ rule, check, judged, complaints }) =>
        finding(`${check} (${rule})`, judged, judged === 0 ? ["nothing to judge"] : complaints),
      ),
      finding("no stopped attempt keeps its place for good", 1, left === null ? [] : [left]),
      finding("attempts have ended in every way", Object.keys(counts).length, missing),
    ];
    return { counts, findings };
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.workers.stop();
  }

  #actor(url: string, seed: number): Actor {
    return actorAt(url, seed, (observation) => this.workers.seen.push(observation));
  }
}
