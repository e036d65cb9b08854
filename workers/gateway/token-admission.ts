/**
 * Admits a request whose secret may be a stored API token, for `authentication.ts`. The steps are:
 *
 * 1. Find the token (`admitToken`). The gateway caches a record of it, and reads it again if that is too old.
 * 2. Keep it out of the system namespace, which stores all tokens, and measure the request's body (`admit`).
 * 3. Count the request against the token's limits (`chargeAndEnter`).
 * 4. Keep it from creating a namespace that it may only use (`enterNamespace`).
 *
 * A step returns a promise only if it must wait, so most requests pass without an await. The route's own permissions
 * are checked later. This file is independent of the platform, so the simulator runs it too. Upholds Z4 and Z11-Z15.
 */
import { mayInitialize, seesNamespace } from "../../src/tokens/coverage.ts";
import { limits } from "../../src/support/limits.ts";
import { systemNamespace } from "../../src/support/names/system-namespace.ts";
import { isEtcdPath, isEtcdStream } from "../compat/etcd/routes.ts";
import type { RequestContext } from "../context.ts";
import { audit, auditRefusal } from "../http/permissions/audit.ts";
import { actingAs } from "../http/permissions/permit.ts";
import { anonymous } from "../http/permissions/principal.ts";
import { charge } from "../http/permissions/token-limits.ts";
import type { TokenPrincipal } from "../http/permissions/token-memory.ts";
import { hasNoBody, lengthOf } from "../http/bodies/bodies.ts";
import { Problem, problemOf } from "../http/responses/problems.ts";
import { initializesNothing, isGlobal, isOperatorPath, namespaceOf, partsOf } from "../http/routing/paths.ts";
import { checksDeletionOnArrival, refuseDeleted } from "../features/namespaces/deleted.ts";
import { namespaceExists } from "../features/tokens/namespaces.ts";
import { firstCopyMsOf } from "../features/tokens/checking.ts";
import { findPrincipal } from "../features/tokens/lookup.ts";
import { onlyReads } from "./only-reads.ts";
import { askOneReplica } from "../replica-client/stages.ts";
import { avoidLateRegions } from "../replica-client/suspects.ts";
import { systemContext } from "../replica-client/system.ts";
import { startDuringTokenLookup } from "../replica-client/waking.ts";
import { isRenewal, trafficOf } from "./traffic.ts";

/** The context in which an admitted request runs. */
export type Entered = RequestContext | Promise<RequestContext>;

/** A request whose token was found. */
interface Admission {
  readonly path: string;
  readonly namespace: string;
  readonly principal: TokenPrincipal;
  /** Has the root token's permissions, for the gateway's own reads. The request must never run in it. */
  readonly rootContext: RequestContext;
  /** Has the permissions of the request's token. */
  readonly tokenContext: RequestContext;
}

/**
 * @param rootContext has the root token's permissions. Its namespace is not validated yet.
 * @param fallsBackToRoot true if the request runs as root when its token is unknown, has expired or cannot be checked.
 * Only for servers that need no token.
 * @throws {Problem} if the request is refused.
 */
export function admitToken(
  rootContext: RequestContext,
  request: Request,
  secret: string,
  fallsBackToRoot: boolean,
): Entered {
  const refuseOrFallBack = (error: unknown): RequestContext => {
    const problem = problemOf(error);
    // `forbidden` means that the token exists, but not for this client's address. That refusal holds on every server.
    if (fallsBackToRoot && problem.code !== "forbidden") return fallBackToRoot(rootContext, request);
    throw auditRefusal(actingAs(rootContext, anonymous), problem);
  };

  // A client marks a request that prolongs something, such as a lease, with the header `Synod-Renewal`. If the token must
  // be read again, the occasion "renewal" allows a cheaper read. It gives no right, so the header is enough (Z37).
  const occasion = isRenewal(request) ? "renewal" : "request";
  let found: TokenPrincipal | Promise<TokenPrincipal>;
  try {
    found = findPrincipal(rootContext, secret, waitMsOf(request), occasion);
  } catch (error) {
    return refuseOrFallBack(error);
  }
  if (!(found instanceof Promise)) return admit(rootContext, request, found);

  // The namespace's Durable Objects start during the token's lookup, so the request does not wait twice (L37).
  // The barrier of a read runs meanwhile too (R20).
  const unrouted = { url: request.url, onlyReads: onlyReads(request), headers: request.headers };
  const lookup = { found, firstCopyMs: firstCopyMsOf(rootContext) };
  const prepared = startDuringTokenLookup(askOneReplica, rootContext, unrouted, lookup);
  return found.then((principal) => {
    // A region that was late for the lookup is probably late for the request too, so the request asks it last (L38).
    avoidLateRegions(rootContext, systemContext(rootContext));
    return admit(prepared, request, principal);
  }, refuseOrFallBack);
}

function fallBackToRoot(rootContext: RequestContext, request: Request): RequestContext {
  // Throws if the namespace is invalid.
  namespaceOf(request.url);
  return rootContext;
}

/**
 * How long the request waits for a majority of regions to confirm its token: 2 s or 4.8 s. After that wait, the token's
 * last known record still permits reads and renewals, but no other writes. So only a write needs the long wait (Z12).
 */
function waitMsOf(request: Request): number {
  const { path } = partsOf(request.url);
  // A pipeline opens with GET, but its first messages may write.
  if (path === "/pipeline") return limits.gateway.gatewayMs;

  // A renewal must not wait long, because its lock could expire meanwhile. etcd's routes wait again before they write.
  const waitsBriefly = onlyReads(request) || onlyRenews(request, path) || isEtcdPath(path);
  return waitsBriefly ? limits.tokens.tokenWaitMs : limits.gateway.gatewayMs;
}

/**
 * A request with the header `Synod-Renewal` may also write: a leader can send a new value in the body. So it counts as
 * a mere renewal only without a body. `/services` is the exception, because its body lists the instances to renew.
 */
function onlyRenews(request: Request, path: string): boolean {
  return isRenewal(request) && (hasNoBody(request) || path === "/services");
}

function admit(arrived: RequestContext, request: Request, principal: TokenPrincipal): Entered {
  const { url } = request;
  const { path } = partsOf(url);
  const namespace = namespaceOf(url);

  // `traffic` is the route's class of requests, such as "leases". `charge` uses it to count renewals apart from other
  // requests. Only API tokens have such a rate limit, so the context gets the field only once a token is found (Z15).
  const rootContext = { ...arrived, traffic: trafficOf(request) };
  const tokenContext = actingAs(rootContext, principal);
  if (namespace === systemNamespace) {
    throw auditRefusal(tokenContext, new Problem("forbidden", "only the root token may use the system namespace"));
  }

  const admission: Admission = { path, namespace, principal, rootContext, tokenContext };
  const { maxBytes } = principal.credential.token;
  // The body of an etcd stream stays open, so the size limit is applied to each of its messages instead.
  if (maxBytes === null || isEtcdStream(path)) return chargeAndEnter(admission, 0);

  const bodyBytes = lengthOf(request, maxBytes);
  if (typeof bodyBytes === "number") return chargeAndEnter(admission, bodyBytes);
  return bodyBytes.then((counted) => chargeAndEnter(admission, counted));
}

function chargeAndEnter(admission: Admission, bodyBytes: number): Entered {
  const { path, tokenContext } = admission;
  const exceededLimit = charge(tokenContext, bodyBytes);
  if (exceededLimit !== null) throw exceededLimit;

  if (checksDeletionOnArrival(path)) refuseDeleted(tokenContext);
  if (isOperatorPath(path)) audit(tokenContext, { audit: "operator" });
  return enterNamespace(admission);
}

/**
 * The first use of a namespace creates ("initializes") it. A token may do that only if one of its rules has the exact
 * name. With a pattern such as `shop*`, it may use only namespaces that exist. So for such a token the context records
 * whether the namespace exists, and the check of the route's permissions refuses the request if it does not (Z4).
 */
function enterNamespace({ path, namespace, principal, rootContext, tokenContext }: Admission): Entered {
  const matchesOnlyByPattern = !mayInitialize(principal, namespace) && seesNamespace(principal, namespace);
  if (!matchesOnlyByPattern || isGlobal(path)) return tokenContext;

  const enter = (countsAsExisting: boolean): RequestContext => actingAs(rootContext, principal, countsAsExisting);
  // A route such as `/status` creates nothing, so it is let in without a look at the namespace.
  if (initializesNothing(path)) return enter(true);

  const exists = namespaceExists(rootContext);
  return typeof exists === "boolean" ? enter(exists) : exists.then(enter);
}
