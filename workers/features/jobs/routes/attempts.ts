/** `POST /attempts`: workers report progress, results and failures of their jobs. */
import * as v from "valibot";
import { clippedStack } from "../../../../src/support/text/clipped-stack.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { JobCommand } from "../../../../src/store/jobs/commands.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { invalid, secondsSchema, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, type Json } from "../../../http/bodies/schemas.ts";
import { also, needs } from "../../../http/routing/permissions.ts";
import { oncePerBody, route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { attemptLimitsOf, countsAfterRenewals, type AttemptCounts } from "../attempt-limits.ts";
import { reportAndClaim } from "../claims.ts";
import * as jobs from "../jobs.ts";
import { moveCodes, writeResponseHeaders, writeCodes, writeHeaders } from "../../../replica-client/route-parts.ts";
import { addCodes } from "../../keys/adds.ts";
import { operationSchema, transactionIn } from "../../keys/transactions.ts";
import { readsThePast } from "../../../../src/store/shared/transaction.ts";
import { jobIn, jsonTextOf, withoutRounding } from "./job-json.ts";
import { BadReport, reportsBody } from "./bad-reports.ts";
import { claimResponse } from "./claim-response.ts";
import { claimFields, claimIn } from "./claims.ts";
import { addedToJson, jobFields as newJobFields, newJob } from "./new-job.ts";
import { addResultSchema, claimsSchema } from "./queue-schemas.ts";
import { nameSchema } from "./requests.ts";
import { onName } from "../../../../src/tokens/needs.ts";
import type { RequestContext } from "../../../context.ts";
import { withOwnLeasesIn } from "../../../replica-client/permissions/own-leases.ts";
import { needsOfJobCommand } from "../../../replica-client/permissions/message-needs.ts";
import type { AttemptUpdate, AttemptReport, ReportStatus } from "../../../../src/store/jobs/queues/job-commands.ts";

const failedSchema = v.strictObject({
  message: about(
    `The error message. Synod stores its first ${limits.jobs.jobErrorCharacters} characters`,
    v.optional(v.string(), ""),
  ),
  stack: about(
    "The stack trace of the error, which Synod stores in the job's history. Synod removes the middle of a stack " +
      `trace that is longer than ${limits.jobs.jobStackCharacters} characters`,
    v.optional(v.nullable(v.string())),
  ),
  retry: about("With `false`, the job gets no further attempt, and is dead at once", v.optional(v.boolean(), true)),
  after: about(
    "The pause before the next attempt, in seconds. Without this field, the queue's setting `backoff` determines " +
      "the pause",
    v.optional(secondsSchema(0, limits.jobs.jobDelaySecondsMax)),
  ),
});
const followUpSchema = named(
  "FollowUpJob",
  v.strictObject({ queue: about("The queue to which Synod adds the job", nameSchema), ...newJobFields }),
);
const attemptSchema = named(
  "AttemptReport",
  v.strictObject({
    id: about("The job's id, from the response to the claim", v.string()),
    token: about(
      "The attempt's `token`, from the response to the claim. A report with only `id` and `token` renews the lease",
      wholeSchema(1),
    ),
    progress: about(
      "How much of the job is done, from 0 to 1",
      v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(1))),
    ),
    checkpoint: about(
      "Any JSON value. If this attempt does not finish the job, the next attempt gets the value, and can " +
        "continue from there",
      v.optional(v.unknown()),
    ),
    done: about(
      "Reports that the job is done. The value is the job's result, as any JSON value",
      v.optional(v.unknown()),
    ),
    writes: about(
      "Operations on keys, in the format of `POST /txn`. Synod applies them exactly once, together with the " +
        "result. A report with this field must have `done`, and must be the only report in its request",
      v.optional(v.pipe(v.array(operationSchema), v.minLength(1))),
    ),
    jobs: about(
      "Follow-up jobs, which Synod adds exactly once, together with the result. A report with this field must " +
        "have `done`, and must be the only report in its request",
      v.optional(v.pipe(v.array(followUpSchema), v.minLength(1), v.maxLength(limits.jobs.jobsPerRequest))),
    ),
    failed: about("Reports that the attempt has failed", v.optional(failedSchema)),
    snoozed: about(
      "Lets the job wait for this many seconds, and then run again. The attempt does not count, and is no failure",
      v.optional(secondsSchema(1, limits.jobs.jobDelaySecondsMax)),
    ),
    released: about(
      "Returns the unfinished job to the queue. The attempt does not count as a failure",
      v.optional(v.literal(true)),
    ),
  }),
);
type Attempt = v.InferOutput<typeof attemptSchema>;
const most = `one request reports 1 to ${limits.jobs.reportedAttempts} attempts`;
const bodySchema = named(
  "ReportRequest",
  v.strictObject({
    attempts: about(
      "The reports, at most one for each job",
      v.pipe(v.array(attemptSchema), v.minLength(1, most), v.maxLength(limits.jobs.reportedAttempts, most)),
    ),
    claim: about(
      "Claims the worker's next jobs, which saves a separate request to `POST /queues/{queue}/claims`",
      v.optional(v.strictObject({ queue: about("The queue from which to claim jobs", nameSchema), ...claimFields })),
    ),
  }),
);

const reportedSchema = named(
  "Reported",
  fields({
    id: about("The id of the job that the report was about", v.string()),
    status: about(
      "200 means that Synod accepted the report. 412 means that Synod refused it, for example because the lease " +
        "has expired. After 412, stop working on the job",
      v.picklist([200, 412]),
    ),
    code: about(
      "Present if Synod will accept no result from this attempt. This is the case with the status 412, and when " +
        "`cancel` is true because the attempt has timed out or the job was deleted",
      v.optional(v.literal("attempt-lost")),
    ),
    error: about(
      "Present if the report was invalid, for example because its result is too large. The text says what is " +
        "wrong. The status is then 412, and the attempt has failed",
      v.optional(v.string()),
    ),
    cancel: about(
      "Present if the worker must stop, because the job was cancelled or deleted, or the attempt has timed out. " +
        "Stop the work first. Then report `done` if the work is complete, and otherwise `failed` or `released`",
      v.optional(v.literal(true)),
    ),
    attemptLimit: about(
      "The number of attempts that the job may have in total. Present only if the request has the header " +
        "`Synod-Attempt-Limit: true`, after `failed` or with `failedAttempts`. Absent if the job is not retried " +
        "because it was cancelled or replaced, or if Synod could not read the number",
      v.optional(integer),
    ),
    failedAttempts: about(
      "How many attempts at the job have failed. Present only after a renewal, if all results have `attempt-lost`, " +
        "and under the conditions of `attemptLimit`",
      v.optional(integer),
    ),
    jobs: about(
      "The result of adding each follow-up job, in the order of the report's `jobs`. Absent if you sent the same " +
        "report before, and Synod has already applied it. With the status 422, `id` is the job that has the `key`, " +
        "and Synod adds the follow-up job as a dead job without a key",
      v.optional(v.array(addResultSchema)),
    ),
  }),
);
const resultsSchema = named(
  "ReportResults",
  fields({
    results: about("The result of each report, in the order of the request", v.array(reportedSchema)),
    jobs: about(
      "The newly claimed jobs. Present only if the request has `claim`",
      v.optional(claimsSchema.entries.jobs),
    ),
    lease: about(
      "The length of the lease of the newly claimed jobs, in seconds. Present only if the request has `claim`",
      v.optional(claimsSchema.entries.lease),
    ),
  }),
);

const reportRoute = route(
  {
    id: "reportAttempts",
    method: "POST",
    path: "/attempts",
    traffic: "attempts",
    about:
      "report that claimed jobs are still running, are done, have failed, or should return to the queue. The " +
      "same request can claim further jobs",
    permission: also(needs("body", "jobs:work"), {
      writes: needs("body", "keys:read", "keys:write"),
      jobs: needs("body", "jobs:add"),
      onConflict: needs("body", "jobs:manage"),
    }),
    headers: [...writeHeaders, "Synod-Attempt-Limit"],
    body: withoutRounding(reportsBody(bodySchema, attemptSchema)),
    responses: {
      200: {
        about:
          "The result of each report. Check the `status` of each result, which is 412 if Synod refused that report",
        json: resultsSchema,
        headers: writeResponseHeaders,
      },
    },
    problems: [
      ...addCodes,
      ...moveCodes,
      ...writeCodes,
      "duplicate-key",
      "expiry-passed",
      "invalid-key",
      "invalid-name",
      "key-not-found",
      "lease-not-found",
      "queue-full",
      "too-many-keys",
    ],
    example: {
      after: ["addJobs", "claimJobs"],
      url: "/attempts",
      body: { attempts: [{ id: "encode:2-0", token: 3, done: { out: "out/7.mp4" } }] },
      status: 200,
      response: { results: [{ id: "encode:2-0", status: 200 }] },
    },
  },
  ({ body: { value }, context }) => [
    ...needsOfJobCommand(reportOf({ body: value.attempts, context }).command),
    ...(value.claim === undefined ? [] : [onName("jobs:work", value.claim.queue)]),
  ],
);

const reportOf = oncePerBody((sent: readonly (Attempt | BadReport)[], context) => reportIn(context, sent));

export const attemptRoutes: readonly Served[] = [served(reportRoute, report)];

function reportIn(context: RequestContext, sent: readonly (Attempt | BadReport)[]) {
  const checked = sent.map(checkedReport);
  if (checked.every((one) => one instanceof BadReport)) throw checked[0]?.problem ?? invalid("attempts", most);
  const seen = new Set<string>();
  for (const [at, { id, report: one }] of checked.entries()) {
    if (one === null) continue;
    if (seen.has(id)) throw invalid(`attempts.${at}`, "this job is already in the list");
    seen.add(id);
  }
  const reports = checked.flatMap((one) => one.report ?? []);
  const attempts = sent.map((one) => (one instanceof BadReport ? undefined : one));
  return { checked, attempts, command: { type: "report", reports, ...effectsIn(context, attempts) } as const };
}

async function report({ request, body, context }: Call<typeof reportRoute>): Responds<typeof reportRoute> {
  const { bytes, value } = body;
  const requested = { method: "POST", path: "/attempts", condition: "always", body: bytes };
  const { checked, attempts, command } = reportOf({ body: value.attempts, context });
  const asked = request.headers.get("synod-attempt-limit") === "true" ? command.reports : [];
  if (value.claim === undefined) {
    const [{ answer, revision, headers }, attemptLimits] = await Promise.all([
      jobs.change(context, request.headers, requested, command, "reported"),
      attemptLimitsOf(context, asked),
    ]);
    const counts = new Map([
      ...attemptLimits,
      ...(await countsAfterRenewals(context, asked, answer.reports, revision)),
    ]);
    return jsonResponse(resultsToJson(checked, attempts[0], answer, counts), 200, headers);
  }
  const claim = claimIn(request, value.claim.queue, value.claim);
  const [{ reported, claimed }, attemptLimits] = await Promise.all([
    reportAndClaim(context, request.headers, requested, command, claim),
    attemptLimitsOf(context, asked),
  ]);
  return claimResponse(context, request, claimed, resultsToJson(checked, attempts[0], reported, attemptLimits));
}

type Checked = BadReport | { readonly id: string; readonly report: AttemptReport };

function checkedReport(one: Attempt | BadReport, at: number): Checked {
  if (one instanceof BadReport) return one;
  try {
    return { id: one.id, report: { ...jobIn(one.id), token: one.token, update: updateOf(one, `attempts.${at}`) } };
  } catch (error) {
    if (error instanceof Problem) return new BadReport(one, error);
    throw error;
  }
}

/** @param first the request's first report. It can have follow-up jobs only if it is the only report. */
function resultsToJson(
  checked: readonly Checked[],
  first: Attempt | undefined,
  { reports, added }: jobs.JobResultOf<"reported">,
  counts: ReadonlyMap<string, AttemptCounts>,
) {
  // The command groups the follow-up jobs by queue, but the response must list them in the order of the request.
  const sent = added === undefined ? [] : [...followUpsByQueue(first).values()].flat();
  const followUps: Json<typeof addResultSchema>[] = [];
  for (const [index, { at, job }] of sent.entries()) {
    const one = added?.[index];
    if (one !== undefined) followUps[at] = addedToJson(job.queue, one);
  }
  const more = added === undefined ? {} : { jobs: followUps };
  const outcomes = reports.values();
  const results = checked.map((one) => {
    const outcome = (one.report && outcomes.next().value) ?? "lost";
    if (one instanceof BadReport) return { id: one.id, ...reportedJson.lost, error: one.problem.message };
    return { id: one.id, ...reportedJson[outcome], ...more, ...counts.get(one.id) };
  });
  return { results };
}

const followUpsByQueue = (attempt: Attempt | undefined) =>
  Map.groupBy(
    (attempt?.jobs ?? []).map((job, at) => ({ job, at })),
    ({ job }) => job.queue,
  );

const reportedJson: Readonly<Record<ReportStatus, Omit<Json<typeof reportedSchema>, "id">>> = {
  ok: { status: 200 },
  cancel: { status: 200, cancel: true },
  voided: { status: 200, code: "attempt-lost", cancel: true },
  lost: { status: 412, code: "attempt-lost" },
};

type Effects = Pick<Extract<JobCommand, { readonly type: "report" }>, "writes" | "adds">;

/** The writes and follow-up jobs of a result. @throws {Problem} unless their report is `done` and the only one. */
function effectsIn(context: RequestContext, attempts: readonly (Attempt | undefined)[]): Effects {
  const index = attempts.findIndex((one) => one?.writes !== undefined || one?.jobs !== undefined);
  const attempt = attempts[index];
  if (attempt === undefined) return {};
  const field = attempt.writes === undefined ? "jobs" : "writes";
  const at = `attempts.${index}.${field}`;
  if (attempts.length > 1) throw invalid(at, `a report with ${field} needs a request of its own`);
  if (!Object.hasOwn(attempt, "done")) throw invalid(at, `${field} go with done only`);
  // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
  const writes = attempt.writes === undefined ? null : transactionIn({ if: [], then: attempt.writes, else: [] });
  if (writes !== null && readsThePast(writes)) throw invalid(at, "writes cannot read past revisions");
  const adds = [...followUpsByQueue(attempt)].map(([queue, sent]) => {
    const added = sent.map((one) => newJob(one.job, `attempts.0.jobs.${one.at}.data`));
    return { type: "add", queue, jobs: added } as const;
  });
  return {
    ...(writes === null ? {} : { writes: withOwnLeasesIn(context, writes) }),
    ...(adds.length === 0 ? {} : { adds }),
  };
}

function updateOf(attempt: Attempt, at: string): AttemptUpdate {
  const { progress, checkpoint, failed, snoozed, released } = attempt;
  const ends = ["done", "failed", "snoozed", "released"].filter((name) => Object.hasOwn(attempt, name));
  const beats = ["progress", "checkpoint"].filter((name) => Object.hasOwn(attempt, name));
  if (ends.length > 1 || (ends.length === 1 && beats.length > 0)) {
    throw invalid(at, `${[...ends, ...beats].join(" and ")} exclude each other`);
  }
  if (Object.hasOwn(attempt, "done")) return { type: "done", result: jsonTextOf(attempt.done, `${at}.done`) };
  if (snoozed !== undefined) return { type: "snoozed", afterMs: snoozed * 1000 };
  if (released === true) return { type: "released" };
  if (failed === undefined) {
    const kept = checkpoint === undefined ? null : jsonTextOf(checkpoint, `${at}.checkpoint`);
    return { type: "beat", progress: progress ?? null, checkpoint: kept };
  }
  const { message, stack, retry, after } = failed;
  const short = message.toWellFormed().slice(0, limits.jobs.jobErrorCharacters).toWellFormed();
  const afterMs = after === undefined ? null : after * 1000;
  return { type: "failed", message: short, retry, afterMs, ...(stack ? { stack: clippedStack(stack) } : {}) };
}
