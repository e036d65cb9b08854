/** The limits are read while the reports are applied, so the read may see a job as it was before its report. */
import { expect, it } from "vitest";
import type { ClaimJson } from "../../../../../src/client/json-types.ts";
import type { AttemptReport } from "../../../../../src/store/jobs/queues/job-commands.ts";
import { jobOfId } from "../../../../../src/store/jobs/storage/keys.ts";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { attemptLimitsOf } from "../../../../../workers/features/jobs/attempt-limits.ts";
import { Gateway } from "../../../../support/gateway/permissions.ts";

it.each([
  { change: "unchanged", attempts: 4, limits: [4] },
  { change: "cancelled", attempts: 4, limits: [] },
  { change: "cancelled", attempts: 1, limits: [] },
  { change: "replaced", attempts: 4, limits: [] },
  { change: "replaced", attempts: 1, limits: [1] },
])(
  "[J38] a running job that is $change and has $attempts attempts gives $limits",
  async ({ change, attempts, limits }) => {
    const { root, store } = new Gateway();
    store.driver.semantics = SEMANTICS;
    await root.must("POST /queues/q/jobs", { data: 1, key: "k", attempts });
    const { jobs } = (await root.must("POST /queues/q/claims", {})) as unknown as ClaimJson;
    if (change === "cancelled") await root.must(`DELETE /jobs/${jobs[0]?.id}`);
    if (change === "replaced") await root.must("POST /queues/q/jobs", { data: 2, key: "k", onConflict: "replace" });
    const reports = jobs.map(
      ({ id, token }) => ({ ...jobOfId(id), token, update: { type: "failed" } }) as AttemptReport,
    );
    expect([...(await attemptLimitsOf(root.context, reports)).values()]).toEqual(
      limits.map((attemptLimit) => ({ attemptLimit })),
    );
  },
);
