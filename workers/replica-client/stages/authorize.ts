/**
 * Stage 2 of `../stages.ts`: checks the permissions ("needs") of each message to a replica, and audits writes.
 *
 * The route's declared needs were checked when the request arrived. But a handler could send a message that its route
 * has not declared, and the token may have been revoked since. So each message is checked too, before it reaches any
 * cache or shared call. The root token (`context.access` is null) skips the check. Upholds Z2, Z11, Z12 and Z35.
 */
import { implies } from "../../../src/tokens/implied-needs.ts";
import { somewhere, type Need } from "../../../src/tokens/needs.ts";
import { coversNamespace } from "../../../src/tokens/rules.ts";
import type { BatchRequest, ClientRequest } from "../../../src/replica/messages.ts";
import type { Operation } from "../../../src/store/shared/command.ts";
import type { RequestContext } from "../../context.ts";
import { requirePermissions, isUnconfirmed, needsConfirmedToken, refusalOf } from "../../http/permissions/permit.ts";
import { isOutdated, recheck } from "../../http/permissions/supervision.ts";
import { isStored } from "../../http/permissions/token-memory.ts";
import type { Problem } from "../../http/responses/problems.ts";
import { asEmptyWrite } from "../permissions/empty-writes.ts";
import { needsOf, needsOfGuard, needsOfOperation } from "../permissions/message-needs.ts";
import { withOwnLeases, withOwnLeasesOf } from "../permissions/own-leases.ts";
import { audited } from "./audit.ts";
import type { Settled, Stage } from "./stage.ts";

export const authorizeAndAudit =
  <Answer extends Settled>(next: Stage<Answer>): Stage<Answer> =>
  (context, request, until, firstCopyMs) =>
    context.access === null
      ? audited(context, request, next(context, request, until, firstCopyMs))
      : sendIfPermitted(next, context, request, until, firstCopyMs);

async function sendIfPermitted<Answer extends Settled>(
  next: Stage<Answer>,
  context: RequestContext,
  given: ClientRequest,
  until: number,
  firstCopyMs: number | undefined,
): Promise<Answer> {
  // The request may have run for so long that the cached record of its token is too old. Read the token again (Z11).
  if (isOutdated(context)) await recheck(context);

  const { request, needs } = prepareMessage(context, given);
  requirePermissions(context, needs);

  // An API token's context starts out locked: its transport refuses every call. `permit` unlocks it when it checks the
  // route's needs. If there were none to check, the context arrives here still locked. This message has now passed its
  // own check, so the later stages get the real transport, which is kept in `access.token`.
  const transport = context.access?.token.transport ?? context.transport;
  const permitted = transport === context.transport ? context : { ...context, transport };
  return audited(permitted, request, next(permitted, request, until, firstCopyMs));
}

/**
 * Checks each request of a batch by itself, so that a refusal concerns only that request.
 * @param refusals the route's own refusal of each request.
 * @returns each request as it is sent, or its refusal.
 */
export async function authorizeEach<Request extends ClientRequest>(
  context: RequestContext,
  requests: readonly Request[],
  refusals: readonly (Problem | null)[],
): Promise<readonly (Request | Problem)[]> {
  if (isOutdated(context)) await recheck(context);
  return requests.map((given, at) => {
    const refusal = refusals[at] ?? null;
    if (refusal !== null) return refusal;
    const { request, needs } = prepareMessage(context, given);
    return refusalOf(context, needs) ?? request;
  });
}

/** Batches whose requests `authorizeEach` has already checked, so that they are not checked again. */
const authorized = new WeakSet<ClientRequest>();

/** @param requests results of `authorizeEach`, unless the principal is root. */
export function batchOfAuthorized(requests: BatchRequest["requests"]): BatchRequest {
  const batch = { type: "batch", requests } as const;
  authorized.add(batch);
  return batch;
}

/** True for an API token that may only read in this namespace. */
function isReader({ access, namespace }: RequestContext): boolean {
  const principal = access?.token.principal;
  if (principal === undefined || !isStored(principal)) return false;
  return principal.rules.every(
    ({ ns, may }) => !coversNamespace(ns, namespace) || may.every((verb) => verb === "read"),
  );
}

/**
 * Some writes need no permission, such as the renewal of an own lease. Each still takes a slot of the log and stores an
 * outcome, even if it fails. A token that may only read can be public, as in a web page, and must not cause that load.
 * So each of its writes needs a permission that it lacks, and is refused (Z35).
 */
const needsOfAnyWrite = (context: RequestContext): readonly Need[] =>
  isReader(context) ? [somewhere("keys:write")] : [];

/** The message as it will be sent, and the permissions that it needs beyond those that the route has declared. */
function prepareMessage<Request extends ClientRequest>(
  context: RequestContext,
  request: Request,
): { readonly request: Request; readonly needs: readonly Need[] } {
  // Every batch comes from `batchOfAuthorized`, so its requests are prepared and checked already. Should other code ever
  // build one, the needs of its requests are still checked.
  if (request.type === "batch") {
    const unchecked = authorized.has(request) ? [] : request.requests;
    return { request, needs: unchecked.flatMap((one) => prepareMessage(context, one).needs) };
  }

  const writerNeeds = request.type === "write" ? needsOfAnyWrite(context) : [];

  if (request.type === "write") {
    // The client library has had no answer to a write, and wants to cancel it. It sends an "empty write" with the same
    // idempotency key, and with a condition that never holds. Only one write per idempotency key is applied, so the
    // original can no longer take effect afterwards (G6).
    //
    // Every token that can write must be able to cancel, so the operation needs no permission. But its condition names
    // the key `-`, and the response could reveal something about that key. So `asEmptyWrite` substitutes a key that no
    // client can write. The write's guard (a condition on a lock or a job) is checked as usual.
    const emptyOperation = asEmptyWrite(request.operation);
    if (emptyOperation !== null) {
      const needs = [...needsOfGuard(request.guard), ...writerNeeds];
      return { request: { ...request, operation: emptyOperation }, needs };
    }
  }

  // etcd's API lets a client choose any lease id, so two tokens may both ask for the lease 42. Neither may be refused,
  // and neither may reach the other's lease. So each id is mapped into the token's own range: 42 becomes
  // 5764608622545862698 for token number 1, and 5764609722057490474 for number 2. An id in its range is kept (Z5).
  const sent = withOwnLeases(context, request);
  return { request: sent, needs: [...beyondDeclared(context, needsOf(sent)), ...writerNeeds] };
}

/** The permissions for one operation on clients' keys or leases. Routes use it to declare their needs. */
export function needsOfWrite(context: RequestContext, operation: Operation): readonly Need[] {
  return asEmptyWrite(operation) === null ? needsOfOperation(withOwnLeasesOf(context, operation)) : [];
}

/** Those of the needs that must still be checked, because the permissions that the route declared do not imply them. */
export function beyondDeclared(context: RequestContext, needs: readonly Need[]): readonly Need[] {
  const { access } = context;
  if (access === null || access.permitted.length === 0) return needs;

  // The token may have been confirmed when the route checked its needs, and have lost its majority since. It may then
  // only read and renew. So return any other need, even an implied one: its check will refuse the message (Z12).
  if (isUnconfirmed(context)) {
    const needsToRefuse = needs.filter(needsConfirmedToken);
    if (needsToRefuse.length > 0) return needsToRefuse;
  }

  return needs.filter((need) => !access.permitted.some((checked) => implies(checked, need)));
}
