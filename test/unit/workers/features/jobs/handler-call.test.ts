/** What a replica sends to the entrypoint of an app, which is deployed on its own. */
import { expect, it, vi } from "vitest";
import type { JobsEntrypoint } from "../../../../../workers/adapters/port.ts";
import { requestTimer } from "../../../../../workers/adapters/timers.ts";
import { deliverToHandler } from "../../../../../workers/features/jobs/push.ts";
import { jobOf } from "../../../../../src/store/jobs/storage/record.ts";

it("[J73] the call has `confirms`, without which an app of the last release does not wait for `begin`", async () => {
  const run = vi.fn<JobsEntrypoint["run"]>(async () => ({ type: "done", result: "null" }));
  const source = { name: "SYNOD_JOBS", entrypoint: { run, fetch: vi.fn<JobsEntrypoint["fetch"]>() } };
  const record = jobOf({ data: null, dataBytes: 1, createdAt: 0, attempts: 1, token: 1 });
  const job = { namespace: "n", queue: "q", job: "00000000000000070002", record, data: "1" };
  const times = { leaseMs: 30_000, timeoutMs: undefined };
  await deliverToHandler(source, { ...job, ...times }, 1, new AbortController().signal, requestTimer);
  expect(run.mock.calls).toMatchObject([[{ confirms: true }, expect.any(Function)]]);
});
