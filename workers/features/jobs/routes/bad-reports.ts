/**
 * Keeps a worker's invalid report on one job from failing the other reports of the request. The job's attempt fails
 * with 412, the only status of a report besides 200. A request with no valid report is refused.
 */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { jobOfId } from "../../../../src/store/jobs/storage/keys.ts";
import { jsonBody, parsedJson, type ParsedJson, type RequestBody } from "../../../http/bodies/bodies.ts";
import { faultText, readBy } from "../../../http/bodies/field-faults.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { AttemptReport } from "../../../../src/store/jobs/queues/job-commands.ts";

export class BadReport {
  readonly id: string;
  readonly problem: Problem;
  /** A report that fails the attempt. Null if the invalid report has no usable id and token. */
  readonly report: AttemptReport | null;

  constructor(sent: unknown, problem: Problem) {
    const fields = Object(sent) as Readonly<Record<string, unknown>>;
    const { id, token } = fields;
    this.id = typeof id === "string" ? id : "";
    this.problem = problem;
    const job = jobOfId(this.id);
    const message = problem.message.slice(0, limits.jobs.jobErrorCharacters).toWellFormed();
    // A result that is too large is not retried, because another attempt would return the same result.
    const retry = problem.code !== "body-too-large" || !Object.hasOwn(fields, "done");
    const isNamed = job !== null && typeof token === "number" && Number.isSafeInteger(token) && token > 0;
    this.report = isNamed ? { ...job, token, update: { type: "failed", message, retry, afterMs: null } } : null;
  }
}

type Lenient<Body, Attempt> = Omit<Body, "attempts"> & { readonly attempts: readonly (Attempt | BadReport)[] };

/** Like `jsonBody`, but an element of `attempts` that does not fit its schema becomes a `BadReport`. */
export function reportsBody<Attempt, Body extends { readonly attempts: readonly Attempt[] }>(
  bodySchema: v.GenericSchema<unknown, Body>,
  attemptSchema: v.GenericSchema<unknown, Attempt>,
): RequestBody<ParsedJson<Lenient<Body, Attempt>>> {
  const anyBody = jsonBody(v.unknown(), limits.requests.operationsBodyBytes);
  const attemptOf = (sent: unknown, at: number): Attempt | BadReport => {
    const read = readBy(attemptSchema, sent);
    if (read.ok) return read.value;
    const fault = { ...read.fault, path: ["attempts", at, ...read.fault.path] };
    return new BadReport(sent, new Problem("invalid-body", faultText(fault, "the body")));
  };
  return {
    ...anyBody,
    json: bodySchema,
    async read(request) {
      const { bytes, sent } = await anyBody.read(request);
      const whole = readBy(bodySchema, sent);
      if (whole.ok) return { bytes, sent, value: whole.value };
      const { attempts: list } = Object(sent) as { readonly attempts?: unknown };
      const reports: readonly unknown[] =
        Array.isArray(list) && list.length <= limits.jobs.reportedAttempts ? list : [];
      const attempts = reports.map(attemptOf);
      const good = reports.filter((_, at) => !(attempts[at] instanceof BadReport));
      const rest = readBy(bodySchema, { ...(sent as object), attempts: good });
      // If the body is invalid even without the bad reports, `parsedJson` throws and names the first mistake.
      return rest.ok ? { bytes, sent, value: { ...rest.value, attempts } } : parsedJson(bodySchema, bytes);
    },
  };
}
