/** Hosts the workers and clients of `test/support/handlers`, whose judge checks when handlers really run: `npm run sim -- --mode handlers`. */
import { limits } from "../../../../src/support/limits.ts";
import type { Actor } from "../../../support/handlers/actor.ts";
import { clients, fillPushQueue } from "../../../support/handlers/clients.ts";
import type { Observation, Stored } from "../../../support/handlers/evidence.ts";
import { countHappenings, judgeHandlers } from "../../../support/handlers/judge.ts";
import { readStored, setUp, unfinished } from "../../../support/handlers/setup.ts";
import { work } from "../../../support/handlers/worker.ts";
import { violated } from "../../violated.ts";
import { longestDelayMs } from "../link.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { recordingTarget, setUpPushQueue } from "./pushed-handlers.ts";

export const handlers = (stage: Stage): Workload => new Handlers(stage);

class Handlers implements Workload {
  readonly #stage: Stage;
  readonly #seen: Observation[] = [];
  /** The clients that have not ended their last round. */
  readonly #busy = new Set<string>();
  #isSetUp = false;
  #unfinished = "the queues were not set up";
  #stored: Stored | null = null;

  constructor(stage: Stage) {
    this.#stage = stage;
    stage.pushTarget = recordingTarget(stage.world, (observation) => this.#record("target", observation));
    stage.start("operator", async (program) => this.#operate(this.#actorOf(program)));
    for (const name of ["worker0", "worker1"]) this.#start(name, async (actor) => work(actor, false));
    for (const [name, round] of Object.entries({ ...clients(limits.jobs.bulkJobsPerStep), fillPushQueue })) {
      this.#busy.add(name);
      this.#start(name, async (actor) => {
        while (stage.hasFaults) await round(actor);
        this.#busy.delete(name);
      });
    }
  }

  awaited(): readonly [string, string] | null {
    return this.#stored === null ? ["liveness", this.#unfinished] : null;
  }

  end(): void {
    const { world } = this.#stage;
    const stored = this.#stored ?? violated("liveness", this.#unfinished);
    for (const [what, times] of Object.entries(countHappenings(this.#seen, stored)))
      for (let left = times; left > 0; left -= 1) world.count(what);
    const verdicts = judgeHandlers(this.#seen, stored);
    for (const { check, judged } of verdicts) if (judged > 0) world.count(`judged: ${check}`);
    // One mistake often breaks several rules, and a mutant expects one of them.
    const broken = verdicts.flatMap(({ rule, check, complaints: [first] }) =>
      first === undefined ? [] : `[${rule}] ${check}, but ${first}`,
    );
    if (broken.length > 0) throw new Error(broken.join("\n"));
  }

  #actorOf({ synod, rng, process }: Program): Actor {
    const { world } = this.#stage;
    return {
      synod,
      rng,
      now: () => world.now,
      sleep: async (ms) => process.sleep(ms),
      record: (observation) => this.#record(process.name, observation),
    };
  }

  #record(by: string, observation: Observation): void {
    this.#seen.push(observation);
    this.#stage.world.show(() => `${by} ${JSON.stringify(observation)}`);
  }

  #start(name: string, main: (actor: Actor) => Promise<void>): void {
    this.#stage.start(name, async (program) => {
      while (!this.#isSetUp) await program.sleep(100, 200);
      await main(this.#actorOf(program));
    });
  }

  async #operate(actor: Actor): Promise<void> {
    if (!this.#isSetUp) {
      await setUp(actor);
      setUpPushQueue(this.#stage.cluster);
    }
    this.#isSetUp = true;
    // A late request can still add or retry a job.
    while (this.#busy.size > 0 || actor.now() < this.#stage.healedAt + longestDelayMs) {
      this.#unfinished = `a call of ${[...this.#busy].join(", ")} has not ended`;
      await actor.sleep(1_000);
    }
    for (let left; (left = await unfinished(actor, this.#seen)) !== null; await actor.sleep(3_000))
      this.#unfinished = left;
    this.#stored = await readStored(actor, this.#seen);
  }
}
