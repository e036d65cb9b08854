/** J13 for bulk deletions: they reach the jobs of their state, let none of them start, and delete no other job. */
import type { ApiDriver } from "../actors/api/driver.ts";
import { violated } from "../violated.ts";
import type { JobHistory } from "./job-history.ts";

export function checkDeletions(history: JobHistory, api: ApiDriver, keepsFewJobs: boolean): void {
  const deletions = api.calls.flatMap(({ sent, status, headers }) => {
    const state = /^\/queues\/limited\/jobs\?state=(\w+)/.exec(sent.path)?.[1];
    // A request without a confirmation may have been applied at any time.
    const revision = status === 200 || status === 202 ? Number(headers.get("synod-revision")) : Infinity;
    return state === undefined ? [] : [{ state, revision }];
  });
  for (const [id, versions] of history.jobs) {
    const [first, last] = [versions[0], versions.at(-1)];
    if (first?.queue !== "limited" || last === undefined) continue;
    const isDeleted = history.deletions.has(id);
    const isSurplus = keepsFewJobs && (last.state === "done" || last.state === "cancelled");
    if (isDeleted && !isSurplus) api.driver.world.count("job-deleted-in-bulk");
    const isCovered = deletions.some(
      ({ state, revision }) => state === last.state && history.at(id, revision - 1)?.state === state,
    );
    if (isDeleted && !isSurplus && !isCovered)
      violated("J13", `${id} was deleted while it was ${last.state}, and no request covered it`);
    for (const { state, revision } of deletions) {
      if (revision === Infinity || history.at(id, revision - 1)?.state !== state) continue;
      const next = versions.find((one) => one.revision >= revision && one.state !== state);
      if (next === undefined ? !isDeleted : next.state === "running")
        violated("J13", `${id} outlived the deletion of ${state} jobs at revision ${revision}`);
    }
  }
}
