/**
 * The one error class of the client library. Every failed request rejects with a `SynodError`, except an aborted
 * request, which rejects with the signal's reason, like `fetch`. Errors are recognised by a registered symbol, because
 * `instanceof` fails if a program contains two copies of the package.
 */
import type { ProblemCodeJson } from "./json-types.ts";

/** The error codes that the library creates itself. All other codes come from the server. */
export type ClientErrorCode =
  /** An argument or option is missing or wrong. Nothing was changed. */
  | "invalid-argument"
  /** The server cannot be reached, or the connection broke. */
  | "network"
  /** No response came in time. */
  | "deadline"
  /** The address answers, but not as Synod does. */
  | "not-synod"
  /** The transaction met a conflict at each attempt. */
  | "conflict"
  /** The store was emptied: its revisions are below those that the watch has seen. */
  | "reset"
  /** The value does not fit the schema, or is not JSON. */
  | "invalid-value"
  /** The client, the lock or the registration was closed by its owner. */
  | "closed";

/** The `code` of a `SynodError`: a code of the HTTP API, or a code that the library creates. */
export type ErrorCode = ProblemCodeJson | ClientErrorCode;

/** Says whether a failed write took effect. After `unknown`, read the data to find out. */
export type Outcome = "applied" | "not-applied" | "unknown";

export interface ErrorParts {
  /** The HTTP status. 0: there was no response. */
  readonly status?: number;
  readonly retryable?: boolean;
  readonly outcome?: Outcome | undefined;
  readonly cause?: unknown;
  readonly details?: Readonly<Record<string, unknown>>;
}

const mark = Symbol.for("synod.error");

/** The error of every failed call. Only an aborted call rejects with something else: the reason of its signal. */
export class SynodError extends Error {
  /** The name is always `SynodError`. */
  override readonly name = "SynodError";
  /** Identifies the kind of failure, such as `lock-held`. Compare the code in programs, and not the message. */
  readonly code: ErrorCode;
  /** The HTTP status of the response, or 0 if the error does not come from a response. */
  readonly status: number;
  /** True if the same call may succeed later. */
  readonly retryable: boolean;
  /** Says whether the failed write took effect. The outcome of a read is usually undefined. */
  readonly outcome: Outcome | undefined;
  /** The other fields of the response, such as `modRevision`, `token`, `owner` or `compactedRevision`. */
  readonly details: Readonly<Record<string, unknown>>;

  /** Creates an error, for example in a test double of the client. */
  constructor(code: ErrorCode, message: string, parts: ErrorParts = {}) {
    super(message, parts.cause === undefined ? undefined : { cause: parts.cause });
    this.code = code;
    this.status = parts.status ?? 0;
    this.retryable = parts.retryable ?? false;
    this.outcome = parts.outcome;
    this.details = parts.details ?? {};
    Object.defineProperty(this, mark, { value: true });
  }

  /**
   * After `precondition-failed`, the revision of the key's last change. The revision is 0 if the key does not exist.
   */
  get revision(): number | undefined {
    const { modRevision } = this.details;
    if (typeof modRevision === "number") return modRevision;
    return this.code === "precondition-failed" ? 0 : undefined;
  }

  /** @internal The same error with another outcome. */
  withOutcome(outcome: Outcome | undefined): SynodError {
    const { code, message, status, retryable, details, cause } = this;
    return outcome === this.outcome ? this : errorOf(code, message, { status, retryable, outcome, details, cause });
  }

  /**
   * Checks whether a value is a `SynodError`. Unlike `instanceof`, the check also works if a program contains two
   * copies of the package.
   * @param code If given, the error must also have this code.
   */
  static is(value: unknown, code?: ErrorCode): value is SynodError {
    return Object.hasOwn(Object(value) as object, mark) && (code === undefined || (value as SynodError).code === code);
  }
}

/** Creates an error outside the class. A bundler renames a class that refers to itself, and logs print that name. */
const errorOf = (code: ErrorCode, message: string, parts: ErrorParts): SynodError =>
  new SynodError(code, message, parts);

export const invalid = (message: string): SynodError =>
  new SynodError("invalid-argument", message, { outcome: "not-applied" });

/** How servers before 0.4.0 refuse an add in a batch, a transaction or the writes of a job. */
const unknownAdd = /\b(operations|then|else|writes)\.\d+\.add: /;

function hintFor(code: unknown, detail: string): string {
  if (code === "unauthorized") return " (option `token`)";
  const isOldServer = code === "invalid-body" && unknownAdd.test(detail) && detail.includes("not known here");
  return isOldServer ? ". The server is too old for `add`: upgrade Synod to 0.4.0 or later" : "";
}

/** The error for a problem document (RFC 9457). */
export function problem(document: Readonly<Record<string, unknown>>): SynodError {
  const { code, detail, status, retryable, outcome, type: _type, title: _title, ...details } = document;
  return new SynodError(code as ErrorCode, String(detail) + hintFor(code, String(detail)), {
    status: Number(status),
    retryable: retryable === true,
    outcome: outcome as Outcome | undefined,
    details,
  });
}

/** For `catch`: turns the error with this code into null. */
export const nullIf =
  (code: ErrorCode) =>
  (error: unknown): null => {
    if (SynodError.is(error, code)) return null;
    throw error;
  };
