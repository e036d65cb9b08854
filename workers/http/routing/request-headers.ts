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
      'Synod applies the write only if the header has the current `ETag` of the resource, such as `"7"`. With `*`, Synod applies the write only if the resource exists',
    code: "invalid-precondition",
  },
  "If-None-Match": {
    about:
      "With `*`, Synod applies a write only if the resource does not exist. In a read, send the `ETag` of an earlier response. If the resource has not changed since then, the response is 304 without a body",
    code: "invalid-precondition",
  },
  "If-Unmodified-Since": {
    about: "Synod refuses a write with this header. Use `If-Match` instead",
    code: "invalid-precondition",
  },
  "Content-Range": {
    about: "Synod refuses a write with this header, because a write always replaces the whole value",
    code: "invalid-header",
  },
  "If-Lock": {
    about:
      "A lock's name and your fencing token, as in `deploy;2`. Synod applies the write only if you still hold the lock with that token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Election": {
    about:
      "An election's name and your fencing token, as in `primary;2`. Synod applies the write only if you are still the leader with that token",
    permission: seesLock,
    code: "invalid-header",
  },
  "If-Attempt": {
    about:
      "A job's id and the `token` that the worker received with the job, in the form `<job id>;<token>`. Synod applies the write only if that worker's attempt at the job is still running",
    permission: needs("header", "jobs:read", "jobs:work"),
    code: "invalid-header",
  },
  "Idempotency-Key": {
    about:
      "A random string that you choose for a write, and repeat in each retry of that write. Synod applies the write at most once. For 24 hours, a retry gets the result of the first try",
    code: "invalid-header",
  },
  "Synod-Registration": {
    about:
      "A random id that a process chooses for its registration of a service instance. A registration stores the id. A renewal, a patch or a removal is refused unless the instance has that id, so a process cannot act on the registration of its successor. Processes that share an address and a port send `ID@ADDRESS:PORT`, and can then all renew the instance",
    code: "invalid-header",
  },
  "Synod-Session": {
    about:
      "A name that you choose for a series of writes (a session). Synod applies the writes of a session only in the order of their `Synod-Sequence` numbers",
    code: "invalid-header",
  },
  "Synod-Sequence": {
    about:
      "The number of this write in its `Synod-Session`. The first write has the number 1, the second has 2, and so on",
    code: "invalid-header",
  },
  "Synod-Claim-Key": {
    about:
      "Lets a worker cancel a claim, which is a waiting request for jobs. Choose a new random string for each claim. To cancel the claim, send any write whose `Idempotency-Key` is that string. If that write succeeds, the claim gets no jobs. If the write gets 422, it came too late, and the claim may have received jobs",
    code: null,
  },
  "Synod-Renewal": {
    about:
      "With `wait`, Synod may delay the renewal of a lease, a lock or another resource by up to 1 s. Synod can then store several renewals in one write, which costs less. With `now`, Synod does not delay the renewal. With either value, a request without a body, or to `POST /services`, waits only 2 s for a slow check of its API token",
    code: null,
  },
  "Synod-Waited": {
    about:
      "The number of whole seconds that the client has already waited for this lock or election in earlier requests. Synod uses the number only to show in the field `since` when the client began to wait",
    code: null,
  },
  "Synod-Wait-Left": {
    about:
      "The number of whole seconds that the client will still wait for this lock or election, with this request and its retries together. If the number exceeds `wait`, the client keeps its place in the wait list after a 409. The header has no effect without an `Idempotency-Key`",
    code: "invalid-header",
  },
  "Synod-Owner": {
    about:
      "The percent-encoded name of a candidate in an election, which other clients see as `owner`. Synod keeps the first 256 characters",
    code: null,
  },
  "Synod-Attempt-Limit": {
    about:
      "A worker can send `true` with its reports. After a failed attempt or a refused renewal, the response then has `attemptLimit`, the maximum number of attempts for that job. Synod needs two extra reads to find that number. The number is absent if those reads fail, or if the job is not retried because it was cancelled or replaced",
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
