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
    about: 'Applied only if the entity tag is current, such as `"7"`, or with `*` if the resource exists',
    code: "invalid-precondition",
  },
  "If-None-Match": {
    about:
      "On writes `*`: applied only if the resource does not exist. On reads entity tags: 304 if one of them is current",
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
    about: "`<name>;<token>`: applied only while that lock is held with that token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Election": {
    about: "`<name>;<token>`: applied only while that election is led with that token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Attempt": {
    about: "`<job id>;<token>`: applied only while that attempt at a job is valid",
    permission: needs("header", "jobs:read", "jobs:work"),
    code: "invalid-header",
  },
  "Idempotency-Key": {
    about: "Applied at most once under this key. A retry gets the first outcome",
    code: "invalid-header",
  },
  "Synod-Session": {
    about: "With `Synod-Sequence`: the session whose writes are applied in order",
    code: "invalid-header",
  },
  "Synod-Sequence": {
    about: "The position of this write in its session: 1, 2, 3 and so on",
    code: "invalid-header",
  },
  "Synod-Claim-Key": {
    about: "A new random name for this claim. A write with the same `Idempotency-Key` withdraws the claim, or gets 422",
    code: null,
  },
  "Synod-Renewal": {
    about: "`wait`: a renewal may wait up to 1 s for others, which costs less. `now`: it must not",
    code: null,
  },
  "Synod-Waited": {
    about: "The whole seconds that the client has already waited with earlier requests. It changes only `since`",
    code: null,
  },
  "Synod-Owner": {
    about: "A percent-encoded name of the candidate, which other clients see as `owner`. Cut after 256 characters",
    code: null,
  },
  "Synod-Attempt-Limit": {
    about: "`true`: the result of each report of a failure gets `attemptLimit`. That costs two reads",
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
