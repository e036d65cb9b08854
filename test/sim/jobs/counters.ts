/** J60 and J61: the counters of queues and the evidence of attempts agree with the history of all jobs. */
import { noCounts } from "../../../src/store/jobs/queues/throughput.ts";
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import type { JobHistory, Version } from "./job-history.ts";

export function checkCounters({ jobs, totals }: JobHistory, world: World): void {
  const expected = new Map([...totals.keys()].map((queue) => [queue, { ...noCounts }]));
  for (const versions of jobs.values()) {
    for (const [at, after] of versions.entries()) {
      const [before, counts] = [versions[at - 1], expected.get(after.queue)];
      if (counts === undefined) continue;
      if (before === undefined) counts.added += 1;
      if (before?.state !== after.state && (after.state === "done" || after.state === "dead")) counts[after.state] += 1;
      if (before !== undefined) checkEvidence(before, after, world);
    }
  }
  for (const [queue, counts] of expected) {
    for (const name of ["added", "done", "dead"] as const) {
      const counted = totals.get(queue)?.[name];
      if (counted !== counts[name]) violated("J61", `${queue} counts ${counted} ${name} jobs, not ${counts[name]}`);
    }
  }
}

function checkEvidence(before: Version, { id, state, errors }: Version, world: World): void {
  if (before.state !== "running" || state !== "dead") return;
  const { worker = null, startedAt = 0, stack } = errors.at(-1) ?? {};
  if (worker !== before.worker || startedAt !== before.startedAt) violated("J60", `${id} has lost its last attempt`);
  if (stack !== undefined) world.count("job-stack-stored");
}
