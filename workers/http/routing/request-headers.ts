/**
 * Request headers that change the meaning of a request. Each route declares those that it supports. `refuseHeaders`
 * rejects the others on writes before the handler runs, because a write that ignores its condition could overwrite data.
 * Reads ignore them, because clients set such headers once for all their requests. All other headers (`Accept`,
 * `If-Modified-Since`, tracing ...) are ignored everywhere. Pure.
 */
import { Problem, type ProblemCode } from "../responses/problems.ts";
import { needs, type Need } from "./permissions.ts";

interface Meaning {
  readonly about: string;
  /** The problem code with which a write is refused if its route lacks the header. Null if the header is ignored. */
  readonly code: ProblemCode | null;
  /** What a request with this header needs, besides the permission of its route. */
  readonly permission?: Need;
}

const seesLock = needs("header", "locks:read", "locks:write");

const meanings = {
  "If-Match": {
    about:
      'Synod applies the write only if this is the current `ETag`, such as `"7"`. With `*`, the resource must exist',
    code: "invalid-precondition",
  },
  "If-None-Match": {
    about:
      "With `*`, Synod applies a write only if the resource does not exist. A read gets 304 if the header has the current `ETag`",
    code: "invalid-precondition",
  },
  "If-Unmodified-Since": {
    about: "Only if unchanged since then. Synod keeps no dates: use entity tags",
    code: "invalid-precondition",
  },
  "Content-Range": {
    about: "The body is a part of the value. Synod accepts whole values only",
    code: "invalid-header",
  },
  "If-Lock": {
    about: "With `<name>;<token>`, Synod applies the write only while that lock is held with that fencing token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Election": {
    about: "With `<name>;<token>`, Synod applies the write only while that election's leader has that fencing token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Attempt": {
    about: "With `<job id>;<token>`, Synod applies the write only while that attempt at the job is running",
    permission: needs("header", "jobs:read", "jobs:work"),
    code: "invalid-header",
  },
  "Idempotency-Key": {
    about:
      "Synod applies a write with this key at most once. A retry with the same key gets the result of the first try",
    code: "invalid-header",
  },
  "Synod-Session": {
    about: "Names a session, whose writes Synod applies in the order of their `Synod-Sequence`",
    code: "invalid-header",
  },
  "Synod-Sequence": {
    about: "The position of this write in its session: 1, 2, 3 and so on",
    code: "invalid-header",
  },
  "Synod-Claim-Key": {
    about:
      "A new random name for a worker's request for jobs. To cancel that request, send a write with this name as its `Idempotency-Key`. The write gets 422 if the request was applied first",
    code: null,
  },
  "Synod-Renewal": {
    about:
      "With `wait`, Synod may delay a renewal by up to 1 s to store it with other renewals, which costs less. With `now`, Synod does not delay it",
    code: null,
  },
  "Synod-Waited": {
    about:
      "The whole seconds for which the client has already waited for a lock or an election in earlier requests. The header affects only the reported time `since`",
    code: null,
  },
  "Synod-Owner": {
    about:
      "The percent-encoded name of a candidate in an election, which other clients see as `owner`. Synod keeps the first 256 characters",
    code: null,
  },
  "Synod-Attempt-Limit": {
    about:
      "With `true`, the response to a worker's report of a failure has `attemptLimit`, the number of attempts that the job may have. This costs two more reads",
    code: null,
  },
} as const satisfies Readonly<Record<string, Meaning>>;

export type RequestHeader = keyof typeof meanings;

export const meaningOf = (name: RequestHeader): Meaning => meanings[name];

const all = Object.keys(meanings) as readonly RequestHeader[];

/** The headers that a route, or a part of it, must reject. Prepared when the module is loaded. */
export type Refused = readonly { readonly name: string; readonly code: ProblemCode; readonly detail: string }[];

/**
 * @param what names the route in error messages. @param understood the headers that the route declares.
 * @param changesNothing true if the route only reads, whatever its method.
 */
export function refusedHeaders(what: string, understood: readonly RequestHeader[], changesNothing: boolean): Refused {
  if (changesNothing) return [];
  const named = understood.filter((name) => meanings[name].code !== null);
  const taken = named.length === 0 ? "" : `. It takes ${named.join(", ")}`;
  return all.flatMap((name) => {
    const { code } = meanings[name];
    if (code === null || understood.includes(name)) return [];
    return [{ name: name.toLowerCase(), code, detail: `${what} does not take the header ${name}${taken}` }];
  });
}

export function refuseHeaders(headers: Headers, refused: Refused): void {
  for (const { name, code, detail } of refused) if (headers.has(name)) throw new Problem(code, detail);
}

/** The headers that a read-only `POST /txn` rejects. Otherwise its success would suggest that `If-Lock` was checked. */
export const refusedOfReads = refusedHeaders("a transaction that only reads", ["Idempotency-Key"], false);
