/** Repairs runs at random, and compares them with a reference that only remembers which jobs are done. */
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/store/shared/command.ts";
import { logSemantics } from "../../../src/store/shared/semantics.ts";
import { isMissingRelease, sourceOf } from "../../releases/recorded/checkout.ts";
import { firstSeed } from "../../support/seed.ts";
import type { Driver } from "../../support/store/driver.ts";
import { failed as failedUpdate } from "../../support/store/job-driver.ts";
import { Flows, queue, type Task } from "../../support/store/workflow-driver.ts";
import { backUp, restore } from "../../unit/store/restore/driver.ts";
import { cleanUp, histories, Player, type History, type Observer } from "./repair-histories.ts";
import { sized, withErrorInReport } from "../../support/properties.ts";

/** To shrink a failure, remove `endOnFailure`: that takes hundreds of runs. */
const options = { seed: firstSeed, endOnFailure: true, ...withErrorInReport };

class Reference implements Observer {
  readonly #steps: History["steps"];
  /** The jobs that were claimed since their step last started from its beginning. */
  #claimed: Task[] = [];
  readonly #done = new Set<Task>();

  constructor({ steps }: History) {
    this.#steps = steps;
  }

  claimed(task: Task): void {
    const { step, index = 0, results } = task;
    if (step === cleanUp) return;
    expect(this.resultsOf(step)[index], "a job that is done runs again").toBeNull();
    for (const earlier of this.#steps[step]?.after ?? [])
      expect(results[earlier], "a step has wrong results").toEqual(this.resultsOf(earlier));
    this.#claimed.push(task);
  }

  finished(task: Task): void {
    this.#done.add(task);
  }

  restarted(step: string): void {
    this.#claimed = this.#claimed.filter((task) => task.step !== step);
    for (const [name, { after }] of Object.entries(this.#steps)) if (after.includes(step)) this.restarted(name);
  }

  /** Null stands for a job that is not done. */
  resultsOf(step: string): readonly (string | null)[] {
    const done = this.#claimed.filter((task) => task.step === step && this.#done.has(task));
    const length = this.#steps[step]?.jobs ?? 0;
    return Array.from({ length }, (_, index) => done.find((task) => task.index === index)?.job ?? null);
  }
}

test("[J95] [J96] no job that is done runs again without `from`, and only tolerated jobs stay dead", async () => {
  const property = fc.property(histories, (history) => {
    const flows = new Flows({ limits: { jobCommandKeys: history.jobCommandKeys } });
    const reference = new Reference(history);
    const player = new Player(flows, history, reference);
    player.play();
    expect(flows.run(player.run)?.state).toBe("done");
    let tolerated = 0;
    for (const [name, { jobs, tolerate }] of Object.entries(history.steps)) {
      const failed = reference.resultsOf(name).filter((result) => result === null).length;
      expect(failed, "a step has wrong results").toBeLessThanOrEqual(tolerate);
      expect(flows.step(player.run, name), "a step has wrong counts").toMatchObject({ done: jobs - failed, failed });
      tolerated += failed;
    }
    expect(flows.state.dead, "a replaced job stays dead").toBe(tolerated);
    flows.sql.close();
  });
  await fc.assert(property, { ...options, numRuns: sized(200) });
});

/** Applies each batch to the store of a release, too. */
class BesideRelease extends Flows {
  override semantics: number = logSemantics.rulesOf060;
  readonly #release: Driver;

  constructor(release: Driver) {
    super(release.options);
    this.#release = release;
  }

  override applyText(text: string): readonly Outcome[] {
    const outcomes = super.applyText(text);
    expect(outcomes).toEqual(this.#release.applyText(text));
    expect(this.store.digest()).toBe(this.#release.store.digest());
    return outcomes;
  }
}

/** The `Driver` of version 0.7.0. Skips the test if the repository lacks that release. */
async function releasedDriver(skip: (note: string) => void): Promise<typeof Driver> {
  const checkout = await sourceOf("0.7.0").catch((error: unknown) => {
    if (isMissingRelease(error)) skip(error.message);
    throw error;
  });
  const release = (await import(join(checkout, "test/support/store/driver.ts"))) as { Driver: typeof Driver };
  return release.Driver;
}

test("[L3] under semantics 9, each batch gives the outcomes and the bytes of version 0.7.0", async ({ skip }) => {
  const Released = await releasedDriver(skip);
  const property = fc.property(histories, (history) => {
    const older = new Released({ limits: { jobCommandKeys: history.jobCommandKeys } });
    new Player(new BesideRelease(older), history).play();
  });
  await fc.assert(property, { ...options, numRuns: sized(20) });
});

const dead = failedUpdate({ retry: false });

test.for([
  { when: "had a tolerated failure", deadJobs: 1, isRetried: false },
  { when: "had failed", deadJobs: 20, isRetried: false },
  { when: "was cancelling its dead jobs", deadJobs: 20, isRetried: true },
])("[L3] under semantics 9, a run that $when in a newer backup goes on as in 0.7.0", async (backedUp, { skip }) => {
  const Released = await releasedDriver(skip);
  const source = new Flows({ limits: { jobCommandKeys: 25 } });
  const run = source.define({ pay: { queue, each: "input", tolerate: 19 } }).start(20);
  source.wake();
  for (const task of source.tasks(backedUp.deadJobs)) source.end(task, dead);
  if (backedUp.isRetried) source.forceRetry(run);

  const flows = restore(new BesideRelease(new Released(source.options)), backUp(source));
  flows.work(() => dead);
  flows.forceRetry(run);
  flows.work();
  expect(flows.run(run)?.state).toBe("done");
});

test("[L3] under semantics 9, a clean-up after a retry gets the data that it gets in 0.7.0", async ({ skip }) => {
  const Released = await releasedDriver(skip);
  const flows = new BesideRelease(new Released()).define({
    pay: { queue, each: "input", concurrency: 2, tolerate: 1 },
    undo: { queue, onFailure: true },
  });
  const run = flows.start(3);
  const [first, second] = flows.tasks();
  flows.end(first, dead);
  flows.work();
  flows.end(second, dead);
  flows.work();
  flows.forceRetry(run);
  expect(flows.work(() => dead)?.step).toBe("undo");
});
