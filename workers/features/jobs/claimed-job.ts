/** A claimed job as its worker gets it, in the response to a claim or as the body of a push. Pure. */
import type { ClaimedJob } from "../../../src/store/jobs/queues/exchange.ts";
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import { parseWithDigits } from "../../../src/support/json/json-numbers.ts";
import type { FoundJob } from "./jobs.ts";

export const claimedJobOf = ({ job, record: { attempts, key, checkpoint }, data }: FoundJob): ClaimedJob => ({
  job,
  attempt: attempts,
  key,
  data,
  checkpoint,
});

/** @param timeoutMs the attempt's timeout, from the result of the claim. */
export const claimedToJson = (
  queue: string,
  token: number,
  { job, attempt, key, data, checkpoint }: ClaimedJob,
  timeoutMs?: number,
) => ({
  id: jobId(queue, job),
  attempt,
  token,
  data: parseWithDigits(data),
  checkpoint: parseWithDigits(checkpoint ?? "null"),
  ...(key === null ? {} : { key }),
  ...(timeoutMs === undefined ? {} : { timeout: timeoutMs / 1000 }),
});
