/** A producer and two workers of one queue. They check G1 to G3, G6, G7 and G9. */
import { op, SynodError, type RunningJob } from "../../../../src/client/index.ts";
import { JobHistory } from "../../jobs/job-history.ts";
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { keyPrefix, put, recordKeyEffects } from "./keys.ts";

const queue = "mail";
/** In seconds. Handlers with many steps take longer. */
const timeout = 8;

export const jobs = (stage: Stage): Workload => new Jobs(stage);

/** Records the creation of each job as the effect of the mark in its group. @returns the states of all jobs. */
export function recordJobEffects({ chosen, limits, writes }: Stage): JobHistory["jobs"] {
  const { jobs: all } = new JobHistory(chosen, limits);
  for (const [first] of all.values()) if (first !== undefined) writes.addEffect(first.group, first.revision);
  return all;
}

class Jobs implements Workload {
  readonly #stage: Stage;
  readonly #lease: number;
  /** The ids of the jobs that were added, and whose handler has not finished yet. */
  readonly #waiting = new Set<string>();
  readonly #finished = new Set<string>();
  #isProducing = true;
  #hasQueue = false;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#lease = stage.rng.pick([5, 10]);
    recordKeyEffects(stage);
    stage.start("producer", async (program) => this.#produce(program));
    for (const name of ["worker0", "worker1"]) stage.start(name, async (program) => this.#work(program));
  }

  awaited(): readonly [string, string] | null {
    if (this.#isProducing) return ["liveness", "a call has not ended"];
    const id = [...this.#waiting].find((one) => !this.#finished.has(one));
    return id === undefined ? null : ["liveness", `no worker has finished the job ${id}`];
  }

  end(): void {
    const { world } = this.#stage;
    for (const [id, versions] of recordJobEffects(this.#stage)) {
      // Each attempt counts on from the checkpoint that it got.
      const steps = versions.map(({ checkpoint }) => Number(checkpoint));
      const back = steps.findIndex((step, at) => step < (steps[at - 1] ?? 0));
      if (back !== -1) violated("G6", `the checkpoint of ${id} went back from ${steps[back - 1]} to ${steps[back]}`);
      if (steps.some((step) => step > 1)) world.count("checkpoints-checked");
    }
  }

  async #produce(program: Program): Promise<void> {
    const { synod } = program;
    const settings = { lease: this.#lease, attempts: 100, timeout };
    while (!this.#hasQueue)
      this.#hasQueue = !((await program.call("queue", async () => synod.queue(queue).put(settings))) instanceof Error);
    for (; this.#stage.hasFaults; await program.sleep(0, 6_000)) {
      // Unlike a key, a group does not make the queue refuse a second copy.
      const group = program.mark();
      const added = await program.call("enqueue", async () => synod.enqueue(queue, null, { group }));
      this.#stage.writes.report(group, added);
      if (added instanceof Error) continue;
      if (program.rng.chance(0.3)) {
        await program.sleep(0, 2_000);
        await program.call("cancel", async () => synod.cancelJob(added.id));
      } else this.#waiting.add(added.id);
    }
    this.#isProducing = false;
  }

  async #work(program: Program): Promise<void> {
    while (!this.#hasQueue) await program.sleep(100, 200);
    // The default name has the id of the real process, which differs between runs.
    const options = {
      worker: program.process.name,
      concurrency: program.rng.whole(1, 3),
      sigterm: false,
      onFailure: () => undefined,
    };
    const work = program.synod.work(queue, options, async (job) => {
      // The library would report a violation as the job's failure.
      await this.#handle(program, job).catch((error: unknown) => this.#stage.world.fail(error));
      if (this.#stage.hasFaults && program.rng.chance(0.2)) throw Object.assign(new Error("again"), { after: 0 });
      if (!job.signal.aborted) this.#finished.add(job.id);
      // The same in all attempts, so it takes effect once for the job.
      const mark = `#result.${job.id.replace(/\W/g, ".")}#`;
      if (program.rng.chance(0.3)) job.withResult({ writes: [op.put(`${keyPrefix}result`, mark)] });
    });
    const ended = await program.attempt("work", async () => work.finished);
    violated("G8", `${program.process.name} stopped working: ${ended?.message ?? "without an error"}`);
  }

  async #handle(program: Program, job: RunningJob): Promise<void> {
    const { id, token, signal, store, checkpoint, progress } = job;
    const began = performance.now();
    const stage = this.#stage;
    const { process, rng } = program;
    const name = `the job ${id} with token ${token}`;
    const hasEnded = (): boolean => !stage.truth.isRunning(id, token);
    let expectAbort = (): void => undefined;
    // G3 is not about these aborts. This listener runs before the checker's.
    signal.addEventListener("abort", () => {
      const cause = /timeout|cancelled/.exec((signal.reason as Error).message)?.[0];
      if (cause !== undefined) stage.world.count(cause === "timeout" ? "job-timed-out" : "job-cancelled", name);
      if (cause !== undefined || stage.truth.isToldToStop(id)) expectAbort();
    });
    expectAbort = stage.signals.follow({ process, name, signal, ttlMs: this.#lease * 1000, hasEnded });
    const steps = stage.hasFaults ? rng.pick([0, 2, 8]) : 0;
    // Copies of the first renewals arrive after later checkpoints.
    if (steps > 2 && rng.chance(0.3)) program.link.failFor("request-doubled", 5_000);
    let isAborted = false;
    for (let step = 1; step <= steps && !isAborted; step += 1) {
      await program.sleep(200, 2_500, signal);
      if (performance.now() - began > timeout * 1000 && !signal.aborted)
        violated("G9", `${process.name} has a live signal after the timeout of ${name}`);
      progress(step / steps, Number(checkpoint ?? 0) + step);
      const isRefused = rng.chance(0.2) && SynodError.is(await put(stage, program, store), "attempt-lost");
      if (isRefused && !signal.aborted)
        violated("G2", `${process.name} has a live signal after a write was refused for ${name}`);
      isAborted = isRefused || (rng.chance(0.5) && signal.aborted);
    }
    stage.signals.forget(signal);
    if (signal.aborted) await this.#linger(program, job, hasEnded);
  }

  /** Runs on like a program that ignores SIGTERM, until `synod work` would kill it. */
  async #linger(program: Program, job: RunningJob, hasEnded: () => boolean): Promise<void> {
    for (; Date.now() < job.deadline + (job.lease * 1000) / 10; await program.sleep(100, 300)) {
      if (hasEnded())
        violated("G9", `${program.process.name} may still run the job ${job.id}, whose attempt has ended`);
      this.#stage.world.count("stopping-job-checked");
    }
  }
}
