/** J98 and J100 in the history of all jobs: a repeated request runs no job twice, and no follow-up job is lost. */
import { json, listOf } from "../actors/api/answers.ts";
import type { ApiDriver } from "../actors/api/driver.ts";
import { violated } from "../violated.ts";
import type { JobHistory } from "./job-history.ts";

/** With each fourth seed, a queue keeps only a few done jobs, and producers repeat their old requests. */
export const keepsFewJobs = (seed: number): boolean => seed % 4 === 1;
export const fewJobs = 3;

/** A run is far shorter than a day, so the key of a done job never becomes free, unless a request replaces the job. */
export function checkKeptKeys(history: JobHistory, api: ApiDriver): void {
  const { world } = api.driver;
  const adds = api.calls.filter(({ sent }) => sent.path.endsWith("/jobs"));
  const sent = adds.flatMap((call) => listOf(json(call.sent.body)["jobs"]).map(json));
  const replaced = new Set(sent.filter(({ onConflict }) => onConflict === "replace").map(({ key }) => key));

  const created = [...history.jobs.values()].flatMap((versions) => versions.slice(0, 1));
  for (const [name, jobs] of Map.groupBy(created, ({ queue, key }) => `${queue} ${key}`)) {
    for (const [at, { id, key }] of jobs.entries()) {
      const [last, next] = [history.at(id), jobs[at + 1]];
      if (key === null || replaced.has(key) || last?.state !== "done" || last.key === null) continue;
      if (next !== undefined && history.deletions.get(id)?.hasRulesOf0150 !== false)
        violated("J98", `a job's key was free too early: ${next.id} repeats ${id} under ${name}`);
    }
  }

  for (const { body, headers } of adds) {
    for (const { id, status } of listOf(json(body)["results"]).map(json)) {
      const deletedBy = history.deletions.get(String(id))?.revision ?? Infinity;
      if (status === 200 && deletedBy < Number(headers.get("synod-revision"))) world.count("job-key-kept");
    }
  }

  for (const { id, state, key, errors, part } of created.filter((job) => job.state !== "waiting")) {
    // The job of a step is no follow-up job. One command can start its step, and then end its run.
    if (part !== null && state === "cancelled") continue;
    world.count("job-follow-up-dead");
    if (state !== "dead" || key !== null || errors[0]?.message.startsWith("job-key-reused") !== true)
      violated("J100", `the follow-up job ${id} begins as ${state}, with the key ${key}`);
  }
}
