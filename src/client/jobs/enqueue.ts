/** Sends the job of an `enqueue`. Concurrent jobs for one queue share a request. */
import { utf8Length } from "../../support/bytes.ts";
import { jobLimits } from "../../support/limits/jobs.ts";
import { jsonOf } from "../arguments/json.ts";
import type { AddResultJson, JobAddedJson } from "../json-types.ts";
import type { CallOptions } from "../arguments/options.ts";
import { exchange } from "../transport/resource.ts";
import { sendAlone } from "../transport/shared-request.ts";
import { Sharing } from "../transport/sharing.ts";
import { segment, type Fence, type Transport } from "../transport/transport.ts";
import type { EnqueueOptions } from "./job-queue.ts";
import { remedies } from "../arguments/mistakes.ts";
import { SynodError } from "../error.ts";
import { withAdvice } from "../errors/own-advice.ts";

/** The result of `enqueue`. */
export interface Added extends JobAddedJson {
  /** False if the queue already had this job under the same `key`. */
  readonly created: boolean;
}

export type Enqueue = (queue: string, data: unknown, options: EnqueueOptions & CallOptions) => Promise<Added>;

export function enqueueThrough(transport: Transport, fence: Fence | undefined): Enqueue {
  const sharing = new Sharing(transport, fence);
  return (queue, data, { signal, ...options }) => {
    const path = `/queues/${segment(queue, "the queue's name", remedies.name)}/jobs`;
    const body = jsonOf({ ...options, data });
    const alone = async (waitedMs: number): Promise<Added> => {
      const probe = { path, body, fence };
      const request = { headers: { "content-type": "application/json" }, body, fence, probe, signal, waitedMs };
      try {
        const { status, json } = await exchange(transport, "POST", path, undefined, request);
        return { ...(json as JobAddedJson), created: status === 201 };
      } catch (error) {
        const isTooLate = SynodError.is(error, "invalid-body") && (options.delay ?? 0) > jobLimits.jobDelaySecondsMax;
        throw isTooLate ? withAdvice(error, "Pass seconds from now, not ms or a time") : error;
      }
    };
    if (!mayShare(options)) return alone(0);
    return sharing.send({ path, list: "jobs", repeatable: "once" }, { body, signal, resultOf, alone });
  };
}

/** A list has only the code of a job's refusal. Alone, the job gets the whole error. */
const resultOf = ({ status, ...added }: AddResultJson): Added | typeof sendAlone =>
  status > 201 ? sendAlone : { ...added, created: status === 201 };

const isText = (text: string | undefined, mostBytes: number): boolean =>
  text === undefined || (text !== "" && text.isWellFormed() && utf8Length(text) <= mostBytes);

/** False for options that could make the server refuse the whole request. `replace` needs a further permission. */
const mayShare = ({ key, group, onConflict, priority = 0, delay = 0, attempts = 1 }: EnqueueOptions): boolean =>
  onConflict !== "replace" &&
  isText(key, jobLimits.jobKeyBytes) &&
  isText(group, jobLimits.jobGroupBytes) &&
  priority <= jobLimits.jobPriorityMax &&
  delay <= jobLimits.jobDelaySecondsMax &&
  attempts <= jobLimits.jobAttemptsMax;
