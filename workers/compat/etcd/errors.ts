/**
 * Errors as etcd returns them: a gRPC code, the HTTP status of etcd 3.4's gateway, and etcd's exact text, which clients
 * compare. Only this file converts Synod's problems to etcd's errors.
 */
import { ForeignPage } from "../../http/permissions/cors.ts";
import { limits } from "../../../src/support/limits.ts";
import { Problem, problemOf, retryHeadersOf, type ProblemCode } from "../../http/responses/problems.ts";

/** The gRPC codes in use, and their HTTP status in etcd 3.4. */
const statuses = {
  1: 408,
  2: 500,
  3: 400,
  5: 404,
  7: 403,
  8: 429,
  9: 412,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  16: 401,
};
export type GrpcCode = keyof typeof statuses;

export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: GrpcCode;

  constructor(code: GrpcCode, text: string) {
    super(text);
    this.code = code;
  }

  get status(): number {
    return statuses[this.code];
  }
}

/** etcd's errors by cause. */
export const failing = {
  emptyKey: () => new EtcdError(3, "etcdserver: key is not provided"),
  keyNotFound: () => new EtcdError(3, "etcdserver: key not found"),
  valueProvided: () => new EtcdError(3, "etcdserver: value is provided"),
  leaseProvided: () => new EtcdError(3, "etcdserver: lease is provided"),
  tooManyOperations: () => new EtcdError(3, "etcdserver: too many operations in txn request"),
  duplicateKey: () => new EtcdError(3, "etcdserver: duplicate key given in txn request"),
  requestTooLarge: () => new EtcdError(3, "etcdserver: request is too large"),
  invalidSort: () => new EtcdError(3, "etcdserver: invalid sort option"),
  leaseNotFound: () => new EtcdError(5, "etcdserver: requested lease not found"),
  leaseExists: () => new EtcdError(9, "etcdserver: lease already exists"),
  ttlTooLarge: () => new EtcdError(11, "etcdserver: too large lease TTL"),
  compacted: () => new EtcdError(11, "etcdserver: mvcc: required revision has been compacted"),
  future: () => new EtcdError(11, "etcdserver: mvcc: required revision is a future revision"),
  /** etcd accepts negative ids. In Synod lease ids are positive. */
  negativeLease: () => new EtcdError(3, "etcdserver: a lease's ID must be above zero"),
  timedOut: () => new EtcdError(14, "etcdserver: request timed out"),
  /** etcd limits only requests. Synod also limits answers. */
  messageTooLarge: (most: number) => new EtcdError(8, `grpc: received message larger than max (${most})`),
  /** etcd has no separate limit for keys. */
  keyTooLong: () =>
    new EtcdError(3, `etcdserver: key is too long: at most ${limits.requests.keyBytes} bytes are stored`),
  unsupported: (what: string) => new EtcdError(12, `etcdserver: not supported by Synod: ${what}`),
} as const;

/** Problems that have an equivalent in etcd. */
const known: Readonly<Partial<Record<ProblemCode, (problem: Problem) => EtcdError>>> = {
  unauthorized: () => new EtcdError(16, "etcdserver: invalid auth token"),
  forbidden: () => new EtcdError(7, "etcdserver: permission denied"),
  "key-not-found": failing.keyNotFound,
  "duplicate-key": failing.duplicateKey,
  "lease-not-found": failing.leaseNotFound,
  "lease-exists": failing.leaseExists,
  "revision-compacted": failing.compacted,
  "revision-in-future": failing.future,
  "too-large": failing.requestTooLarge,
  "too-many-keys": failing.requestTooLarge,
  "result-too-large": () => failing.messageTooLarge(limits.store.transactionResultBytes),
  "body-too-large": ({ options }) =>
    failing.messageTooLarge(Number(options.extra?.["maxBytes"] ?? limits.compat.etcdBodyBytes)),
  // The write may have been applied. etcd clients treat a timeout as an unknown outcome.
  "no-quorum": failing.timedOut,
  "deadline-passed": failing.timedOut,
  "result-forgotten": failing.timedOut,
  "too-stale": failing.timedOut,
  overloaded: () => new EtcdError(8, "etcdserver: too many requests"),
  "too-many-watches": () => new EtcdError(8, "etcdserver: too many requests"),
  "rate-limited": () => new EtcdError(8, "etcdserver: too many requests"),
  "catching-up": () => new EtcdError(14, "etcdserver: unhealthy cluster"),
  "founding-incomplete": () => new EtcdError(14, "etcdserver: unhealthy cluster"),
  "founding-conflict": () => new EtcdError(14, "etcdserver: unhealthy cluster"),
  "wrong-regions": () => new EtcdError(14, "etcdserver: unhealthy cluster"),
  "unknown-semantics": () => new EtcdError(14, "etcdserver: unhealthy cluster"),
  "token-not-set": () => new EtcdError(14, "etcdserver: this deployment has no token"),
  "lock-lost": () => new EtcdError(9, "etcdserver: the lock of If-Lock is no longer held with that token"),
  "out-of-order": () => new EtcdError(9, "etcdserver: the sequence is not the next one of its session"),
  "quota-exceeded": () => new EtcdError(8, "etcdserver: mvcc: database space exceeded"),
  "prefix-frozen": ({ message }) => new EtcdError(14, `etcdserver: ${message}`),
  "prefix-moved": ({ message }) => new EtcdError(9, `etcdserver: ${message}`),
  "namespace-deleted": ({ message }) => new EtcdError(9, `etcdserver: ${message}`),
  internal: () => new EtcdError(13, "etcdserver: internal error"),
  misconfigured: () => new EtcdError(13, "etcdserver: the deployment is misconfigured"),
};

/** Converts any thrown value to an etcd error. */
export function etcdErrorOf(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  if (error instanceof ForeignPage) return new EtcdError(7, `etcdserver: permission denied: ${error.message}`);
  const problem: Problem = problemOf(error);
  // An unknown outcome must be a timeout: after any other error, clients assume that nothing was changed (SPEC U1).
  if (problem.options.outcome === "unknown") return failing.timedOut();
  // The remaining problems are invalid headers and paths of Synod's own API.
  return known[problem.code]?.(problem) ?? new EtcdError(3, `etcdserver: ${problem.message}`);
}

/**
 * Extra fields of an error, which name the missing permission or the region to upgrade. These details are not in the
 * error's text, because clients compare that text with etcd's.
 */
const missingIn = (error: unknown): object =>
  error instanceof Problem && (error.code === "forbidden" || error.code === "unknown-semantics")
    ? { detail: error.message, ...error.options.extra }
    : {};

export function errorDocument(error: unknown): object {
  const { code, message } = etcdErrorOf(error);
  return { error: message, message, code, ...missingIn(error) };
}

export function answerEtcdError(error: unknown): Response {
  const { status } = etcdErrorOf(error);
  const retryAfter = error instanceof Problem && status === 429 ? retryHeadersOf(error) : {};
  return Response.json(errorDocument(error), {
    status,
    headers: {
      "cache-control": "no-store",
      ...retryAfter,
      ...(status === 401 ? { "www-authenticate": "Bearer" } : {}),
    },
  });
}

/** The last line of a stream that fails after it has begun. */
export function streamError(error: unknown): object {
  const { code, message, status } = etcdErrorOf(error);
  return {
    error: { grpc_code: code, http_code: status, message, http_status: statusTexts[status] ?? "", ...missingIn(error) },
  };
}

const statusTexts: Readonly<Record<number, string>> = {
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  408: "Request Timeout",
  409: "Conflict",
  412: "Precondition Failed",
  429: "Too Many Requests",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
};
