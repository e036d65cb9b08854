/**
 * Errors of Consul's API: a status and plain text, which clients compare with Consul's texts. Only this file converts
 * Synod's own errors (`Problem`) to them.
 */
import { EndedToken } from "../../http/permissions/auth.ts";
import { ForeignPage } from "../../http/permissions/cors.ts";
import {
  problemDocument,
  problemOf,
  retryHeadersOf,
  type Problem,
  type ProblemCode,
} from "../../http/responses/problems.ts";

export class ConsulError extends Error {
  override readonly name = "ConsulError";
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, text: string, headers: Readonly<Record<string, string>> = {}) {
    super(text);
    this.status = status;
    this.headers = headers;
  }
}

/** Consul's clients retry after this error. */
const noLeader = "No cluster leader";

type StatusAndText = readonly [status: number, text: string];

/** Problems for which Consul has its own text. */
const known: Readonly<Partial<Record<ProblemCode, StatusAndText>>> = {
  unauthorized: [403, "Permission denied: send the deployment's token as X-Consul-Token"],
  "no-quorum": [500, noLeader],
  "too-stale": [500, noLeader],
  "catching-up": [500, noLeader],
  "deadline-passed": [500, noLeader],
  "founding-incomplete": [500, noLeader],
  "founding-conflict": [500, noLeader],
  "wrong-regions": [500, noLeader],
  "unknown-semantics": [500, noLeader],
  overloaded: [429, "Your IP is issuing too many concurrent connections or requests: too much is waiting"],
  "too-many-watches": [429, "Your IP is issuing too many concurrent connections: too many blocking queries wait here"],
};

/** Converts any error. @param method the HTTP method. Only the error of a write can have an unknown outcome. */
export function consulErrorOf(error: unknown, method: string): ConsulError {
  if (error instanceof ConsulError) return error;
  if (error instanceof ForeignPage) return new ConsulError(403, `Permission denied: ${error.message}`);
  // Clients log in again after exactly this text.
  if (error instanceof EndedToken) return new ConsulError(403, "ACL not found");
  const problem: Problem = problemOf(error);
  const { status: plain, outcome } = problemDocument(problem, method);
  const [status, text] = known[problem.code] ?? [plain, problem.message];
  const converted = new ConsulError(status, text, retryHeadersOf(problem));
  return outcome === "unknown"
    ? withUnknownOutcome(converted, "the request may have been carried out, or not")
    : converted;
}

/** Clients take 429 as proof that nothing was changed (SPEC U1), so an unknown outcome gets another status. */
const withUnknownOutcome = ({ status, message, headers }: ConsulError, doubt: string): ConsulError =>
  new ConsulError(status === 429 ? 500 : status, `${message}: ${doubt}`, headers);

export function answerConsulError(error: unknown, method: string): Response {
  const { status, message, headers } = consulErrorOf(error, method);
  return plainText(message, status, headers);
}

/** Plain text for people, like Go's `http.Error` but without the line break at the end. */
export const plainText = (text: string, status: number, headers: Readonly<Record<string, string>> = {}): Response =>
  new Response(text, {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      "x-content-type-options": "nosniff",
      "cache-control": "no-store",
      vary: "Accept-Encoding",
      ...headers,
    },
  });

/** The error for another datacenter. It says how to rename this one, because many clients send `dc1` by default. */
export const otherDatacenter = (own: string): ConsulError =>
  new ConsulError(500, `No path to datacenter: this one is ${JSON.stringify(own)}, and SYNOD_DATACENTER renames it`);
