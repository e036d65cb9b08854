/**
 * Problems, as clients see them (RFC 9457): the complete list of codes with their HTTP status and title. The gateway
 * throws the one error class, `Problem`. Only `answerProblem` turns it into a response.
 */
import type { NeedJson } from "../../../src/tokens/needs.ts";
import { outcomeOf, type WriteOutcome } from "./outcome.ts";

interface Kind {
  readonly status: number;
  readonly title: string;
  /** The cause as the API reference states it. Absent if the title says enough. */
  readonly cause?: string;
  /** The same request may succeed later without changes. */
  readonly retryable?: true;
}

const badName = "The namespace, key or name is malformed or too long";
const missing = "The requested resource does not exist, or was deleted";

const kinds = {
  "invalid-path": {
    status: 400,
    title: "The path is invalid",
    cause: "The path has an invalid percent-escape, an unescaped character, or a segment `.` or `..`",
  },
  "invalid-namespace": { status: 400, title: "The namespace is invalid", cause: badName },
  "invalid-key": { status: 400, title: "The key is invalid", cause: badName },
  "invalid-name": { status: 400, title: "The name is invalid", cause: badName },
  "invalid-query": {
    status: 400,
    title: "The query string is invalid",
    cause: "A query parameter is unknown, repeated, malformed or out of range",
  },
  "invalid-header": {
    status: 400,
    title: "A header is invalid",
    cause: "A header is malformed, or the route does not support it",
  },
  "invalid-precondition": {
    status: 400,
    title: "The condition is invalid",
    cause: "A conditional header such as `If-Match` is malformed, or the route does not support it",
  },
  "invalid-cursor": {
    status: 400,
    title: "The cursor is invalid",
    cause: "The cursor is malformed, or belongs to another list",
  },
  "invalid-body": {
    status: 400,
    title: "The body is invalid",
    cause: "The body is incomplete or is not valid JSON, or a field is unknown, repeated or out of range",
  },
  "duplicate-key": { status: 400, title: "A transaction may change each key only once" },
  "unknown-region": {
    status: 400,
    title: "The region does not exist",
    cause:
      "The region in `near` or in a request to `/regions` does not exist, or the region in a request to `/time` is not part of the deployment",
  },
  "revision-in-future": { status: 400, title: "The revision does not exist yet" },
  unauthorized: {
    status: 401,
    title: "A valid token is required",
    cause:
      "The API token is missing or wrong. A server without tokens sends this error for a request from a web page or to a host name that it does not allow",
  },
  forbidden: {
    status: 403,
    title: "The API token lacks a permission",
    cause: "No rule of the API token allows the request. The field `missing` names the permission that is needed",
  },
  "not-found": { status: 404, title: "No route matches this path" },
  "key-not-found": { status: 404, title: "The key does not exist", cause: missing },
  "backup-not-found": {
    status: 404,
    title: "The backup does not exist",
    cause: "The backup bucket has no such file, or the replica that should be backed up has no data",
  },
  "decision-not-found": { status: 404, title: "The decision does not exist", cause: missing },
  "lease-not-found": {
    status: 404,
    title: "The lease does not exist",
    cause:
      "The lease has expired, was revoked, or never existed. A write that attaches a key to such a lease gets this error too",
  },
  "lock-not-found": {
    status: 404,
    title: "The queue has no entry with that token",
    cause: "The lock or election has no entry with that fencing token, because the entry has expired or was removed",
  },
  "instance-not-found": {
    status: 404,
    title: "The instance does not exist",
    cause: "The instance is not registered, or not under that service",
  },
  "check-not-found": { status: 404, title: "The check does not exist", cause: missing },
  "token-not-found": {
    status: 404,
    title: "The API token does not exist",
    cause:
      "The API token does not exist, was revoked, or has rules in a namespace whose tokens the caller may not manage",
  },
  "no-leader": { status: 404, title: "The election has no leader" },
  "method-not-allowed": {
    status: 405,
    title: "The path does not support this method",
    cause: "The path does not support this HTTP method. The header `Allow` lists the supported methods",
  },
  "out-of-order": {
    status: 409,
    title: "The sequence is not the next one of its session",
    cause: "`Synod-Sequence` is not the next number of its session",
  },
  "check-not-settable": {
    status: 409,
    title: "The status of this check cannot be set",
    cause: "A client can set the status only of `ttl` and `plain` checks",
  },
  "instance-elsewhere": { status: 409, title: "The instance is registered under another service" },
  "backup-gone": {
    status: 409,
    title: "The replica no longer has the state of this backup",
    cause:
      "The backup cannot continue after a restart of the replica, a long pause between two pages, a compaction or a restore. Begin the backup again without a cursor",
  },
  "namespace-not-empty": {
    status: 409,
    title: "The namespace is not empty",
    cause: "The namespace has data, and the restore was requested without `replace`",
  },
  "restore-conflict": {
    status: 409,
    title: "The request does not continue the restore",
    cause: "The restore has ended, another one has begun, or a page is missing",
  },
  "lease-exists": {
    status: 409,
    title: "A lease with this id already exists",
    cause: "A lease with the requested id already exists",
  },
  "token-exists": { status: 409, title: "An API token with this name already exists" },
  "rotation-conflict": {
    status: 409,
    title: "The API token cannot get another secret",
    cause: "The API token has two secrets already",
  },
  "lock-held": { status: 409, title: "Another client holds the lock", retryable: true },
  "not-elected": { status: 409, title: "Another candidate leads", retryable: true },
  "result-forgotten": { status: 409, title: "The request was applied, but its response was too large to store" },
  "out-of-bounds": {
    status: 409,
    title: "The sum would pass a bound of the add",
    cause:
      "The sum of an `add` is below its `min` or above its `max`. `key` and `current` name the counter and its value",
  },
  "not-an-integer": { status: 409, title: "The key of an add has a value that is not an integer" },
  "counter-overflow": {
    status: 409,
    title: "The counter would leave the range of integers",
    cause: "The value or the sum of an `add` is beyond ±9,007,199,254,740,991",
  },
  "revision-compacted": {
    status: 410,
    title: "The revision was compacted",
    cause: "The requested revision is no longer in the history",
  },
  "prefix-moved": {
    status: 410,
    title: "The keys have moved to another namespace",
    cause: "The write includes a prefix that has moved. `to` names the namespace",
  },
  "move-conflict": {
    status: 409,
    title: "The moves of the namespace do not allow this",
    cause: "The prefix overlaps another move, there are too many moves, or the prefix has not moved yet",
  },
  "regions-refused": {
    status: 409,
    title: "The namespace cannot move to these regions",
    cause:
      "A region does not respond or runs an old version, two acceptors would share a data centre, or the namespace has never been written",
  },
  "regions-changed": {
    status: 409,
    title: "The namespace has another set of regions than the request replaces",
    cause: "The namespace's current regions are not the regions that the request expects to replace",
  },
  "job-not-found": { status: 404, title: "The job does not exist", cause: missing },
  "workflow-not-found": { status: 404, title: "The workflow does not exist", cause: missing },
  "schedule-not-found": { status: 404, title: "The schedule does not exist", cause: missing },
  "run-not-found": { status: 404, title: "The run does not exist", cause: missing },
  "step-not-found": {
    status: 404,
    title: "The run has no such step",
    cause: "The run has no step with this name, or no step that waits for this event",
  },
  "schedule-overlap": { status: 409, title: "The last job or run of the schedule has not ended" },
  "run-conflict": {
    status: 409,
    title: "The state of the run does not allow this",
    cause: "The request is not possible in the current state of the workflow's run",
  },
  "run-key-reused": { status: 422, title: "The workflow has another run with this key" },
  "precondition-failed": {
    status: 412,
    title: "The condition does not hold",
    cause:
      "The condition of the write does not hold. If the key exists, `ETag` has the revision of the key's last change",
  },
  "lock-lost": {
    status: 412,
    title: "The lock is no longer held with that token",
    cause:
      "The fencing token does not belong to the current holder of the lock, or to the current leader of the election",
  },
  "job-key-reused": { status: 422, title: "The queue has another job with this key" },
  "attempt-lost": {
    status: 412,
    title: "The attempt is not valid any more",
    cause: "The attempt at the job has ended, or another one has begun",
  },
  "body-too-large": {
    status: 413,
    title: "The body is too large",
    cause:
      "The body is too large. Synod still reads a body of up to 64 MiB to its end, so that the client gets this response instead of a broken connection",
  },
  "too-large": {
    status: 413,
    title: "The request or its response is too large for one message",
    cause:
      "The write is too large for one entry of the replicated log, or the response is too large for one message between Synod's objects",
  },
  "result-too-large": { status: 413, title: "The response is too large" },
  "too-many-keys": { status: 413, title: "The range has too many keys for one request" },
  "unsupported-media-type": { status: 415, title: "The body must be JSON" },
  "unsupported-encoding": { status: 415, title: "The body must not be compressed" },
  "upgrade-required": { status: 426, title: "This path requires a WebSocket" },
  "idempotency-key-reused": { status: 422, title: "This idempotency key was used for another request" },
  "rate-limited": {
    status: 429,
    title: "Too many requests",
    cause:
      "The API token has exceeded its `rate`, or one IP address has sent too many wrong tokens or too many requests to `/time`",
    retryable: true,
  },
  internal: { status: 500, title: "Internal error", cause: "Synod has a bug. The outcome of a write is `unknown`" },
  misconfigured: { status: 500, title: "The deployment is misconfigured" },
  "checker-unavailable": {
    status: 503,
    title: "The Checker is unavailable",
    cause: "The object that runs the instance's checks did not respond. Nothing was registered",
    retryable: true,
  },
  "no-quorum": {
    status: 503,
    title: "No majority of acceptors responded in time",
    cause:
      "No majority of acceptors, or no replica, responded in time. If most regions have lost their data, run `synod recover`",
    retryable: true,
  },
  overloaded: { status: 503, title: "Too many requests are waiting", retryable: true },
  "too-many-watches": { status: 503, title: "Too many watches are open", retryable: true },
  "queue-full": {
    status: 503,
    title: "The queue is full",
    cause: "Too many clients wait for the lock or election, or too many jobs wait in the queue",
    retryable: true,
  },
  "prefix-frozen": {
    status: 503,
    title: "The keys are being moved to another namespace",
    cause: "The write affects a prefix that is read-only while `synod move` copies its last changes",
    retryable: true,
  },
  "too-stale": {
    status: 503,
    title: "No replica has a state that is fresh enough",
    cause: "No replica has a state that satisfies `max-age`",
    retryable: true,
  },
  "awaits-restore": {
    status: 503,
    title: "The namespace waits for a restore",
    cause: "The namespace has lost a majority of its regions, and `synod recover` has not finished",
    retryable: true,
  },
  "catching-up": { status: 503, title: "The replicas that responded are still catching up", retryable: true },
  "deadline-passed": {
    status: 503,
    title: "The request's deadline has passed",
    cause: "The write was delayed beyond its deadline, or most of the regions' clocks were wrong",
    retryable: true,
  },
  "founding-incomplete": {
    status: 503,
    title: "The acceptors that answer do not know the namespace, and its first write requires all of them",
    cause: "The first write to a namespace needs all regions, and a region does not respond",
    retryable: true,
  },
  "founding-conflict": {
    status: 503,
    title: "The namespace cannot be initialized",
    cause: "An acceptor lost its storage before the namespace was initialized",
  },
  "wrong-regions": { status: 503, title: "The namespace was initialized with other regions" },
  "unknown-semantics": {
    status: 503,
    title: "A replica has an older or unknown version",
    cause: "A replica runs a version that is too old for the request or its data, or has not reported its version",
    retryable: true,
  },
  "clock-unsynchronised": {
    status: 503,
    title: "The clock is not synchronised",
    cause: "The server's clock is not synchronised, so `/time` cannot be served",
    retryable: true,
  },
  "time-key-not-set": { status: 503, title: "The key that signs the time is not set" },
  "clock-unreachable": { status: 503, title: "The region's clock did not respond", retryable: true },
  "issuer-unavailable": { status: 503, title: "The keys of the JWT's issuer cannot be read", retryable: true },
  "quota-exceeded": {
    status: 507,
    title: "The namespace has reached its quota",
    cause: "The write would add data to a namespace that stores as many bytes as its quota allows",
  },
  "token-not-set": { status: 503, title: "The deployment has no token" },
} as const satisfies Readonly<Record<string, Kind>>;

export type ProblemCode = keyof typeof kinds;
export const problemCodes = Object.keys(kinds) as readonly ProblemCode[];
export const problemKind = (code: ProblemCode): Kind => kinds[code];

interface ProblemOptions {
  /** The outcome of a write. May be omitted if the write was never sent to a replica. */
  readonly outcome?: WriteOutcome;
  readonly headers?: Readonly<Record<string, string>>;
  /** Further fields of the problem document. */
  readonly extra?: Readonly<Record<string, string | number | boolean | null | NeedJson>>;
}

export class Problem extends Error {
  override readonly name = "Problem";
  readonly code: ProblemCode;
  readonly options: ProblemOptions;

  constructor(code: ProblemCode, detail: string, options: ProblemOptions = {}) {
    super(detail);
    this.code = code;
    this.options = options;
  }
}

export const withOutcome = ({ code, message, options }: Problem, outcome: WriteOutcome): Problem =>
  new Problem(code, message, { ...options, outcome });

const readingMethods: readonly string[] = ["GET", "HEAD", "OPTIONS"];

/** The JSON document of a problem. @param method distinguishes writes from reads, which have no outcome. */
export function problemDocument({ code, message, options }: Problem, method: string) {
  const kind: Kind = kinds[code];
  // By default, a write was refused before any message left the gateway. A bug may have occurred at any point.
  const assumed = outcomeOf(code === "internal");
  const outcome = readingMethods.includes(method) ? undefined : (options.outcome ?? assumed);
  return {
    type: `urn:synod:problem:${code}`,
    title: kind.title,
    status: kind.status,
    detail: message,
    code,
    retryable: kind.retryable === true,
    ...(outcome === undefined ? {} : { outcome }),
    ...options.extra,
  };
}

export function answerProblem(problem: Problem, method: string): Response {
  const document = problemDocument(problem, method);
  return new Response(`${JSON.stringify(document)}\n`, {
    status: document.status,
    headers: {
      "content-type": "application/problem+json",
      "cache-control": "no-store",
      "x-content-type-options": "nosniff",
      ...(document.retryable ? { "retry-after": "1" } : {}),
      ...problem.options.headers,
    },
  });
}

/** Turns any thrown value into a problem. Unexpected errors are logged, and the client does not see their text. */
export function problemOf(error: unknown): Problem {
  if (error instanceof Problem) return error;
  console.error(JSON.stringify({ message: "unexpected error in the gateway", error: describe(error) }));
  return new Problem("internal", "an unexpected error. See this deployment's log");
}

const describe = (error: unknown): string => (error instanceof Error ? (error.stack ?? error.message) : String(error));

/** The problem for a failure after an earlier step of the request was applied. Its outcome is `unknown` (SPEC U1). */
export function asPartialFailure(error: unknown): Problem {
  const { code, message, options } = problemOf(error);
  return new Problem(code, message, { ...options, outcome: "unknown" });
}

const recovery = ". If most regions are lost for good, run synod recover";

/** Adds the advice to run `synod recover` to the message of a failure for lack of a majority. */
export const withRecovery = (detail: string): string => detail + recovery;

export const withoutRecovery = (detail: string): string => detail.replace(recovery, "");
