/**
 * Sends several independent requests in one message to a replica. Requests that this replica could not serve go to the
 * next one, as if sent alone. Each request gets its own outcome (SPEC U1).
 */
import { assert } from "../../src/support/assert.ts";
import { limits } from "../../src/support/limits.ts";
import type { ClientReply, ReadRequest, WriteRequest } from "../../src/replica/messages.ts";
import { Copies } from "../http/responses/outcome.ts";
import { Problem, problemOf } from "../http/responses/problems.ts";
import { replicasOf } from "./current-regions.ts";
import { failureOf, isFinal, isOpen } from "./refusals.ts";
import { withoutWaiting } from "./renewing.ts";
import type { RequestContext } from "../context.ts";
import { askReplicas } from "./stages.ts";
import { authorizeEach, batchOfAuthorized } from "./stages/authorize.ts";
import type { FailedReply } from "./stages/stage.ts";

type Single = Exclude<ClientReply, { type: "failed" | "batch" | "status" }>;

/** The result of one request of the batch. `inDoubt`: another replica also got it, and may have applied it. */
export type Part =
  | { readonly type: "answer"; readonly reply: Single; readonly region: string; readonly inDoubt: boolean }
  | { readonly type: "problem"; readonly problem: Problem };

/** A request of the batch that has no final result yet. */
interface Open {
  /** Its position in the batch. */
  readonly at: number;
  readonly request: WriteRequest | ReadRequest;
  /** Counts the unanswered copies of the request, over all replicas that it was sent to. */
  readonly copies: Copies;
  /** The last failure that a replica has reported for the request, or null. */
  failed: FailedReply | null;
}

/**
 * @param refusals for each request, its refusal by the route's permission check. A refused request is not sent.
 * @throws {Problem} if no replica answered at all. Then every outcome is unknown.
 */
export async function askBatch(
  context: RequestContext,
  requests: readonly (WriteRequest | ReadRequest)[],
  refusals: readonly (Problem | null)[] = [],
): Promise<readonly Part[]> {
  const checked = context.access === null ? requests : await authorizeEach(context, requests, refusals);
  const until = context.now() + limits.gateway.gatewayMs;

  const parts: Part[] = [];
  let open: Open[] = [];
  checked.forEach((request, at) => {
    if (request instanceof Problem) parts[at] = { type: "problem", problem: request };
    else open.push({ at, request, copies: new Copies(), failed: null });
  });

  // Reads go first. At a replica of 0.4.0, a read behind a write would wait for it, and return its value.
  open.sort((a, b) => Number(a.request.type === "write") - Number(b.request.type === "write"));

  // Each round sends the open requests to a replica that has not answered yet.
  const asked: string[] = [];
  while (open.length > 0 && context.now() < until) {
    // Computed in each round, because a reply may report that the namespace has moved to other regions.
    const replicas = replicasOf(context).filter((region) => !asked.includes(region));
    if (replicas.length === 0) break;

    // After a failure, renewals of leases are urgent, so later rounds do not let the leader delay them.
    const sender = asked.length === 0 ? context : { ...withoutWaiting(context), replicas };
    const region = await sendRound(sender, open, until, parts);
    if (region === null) break;
    asked.push(region);
    open = open.filter(({ at }) => parts[at] === undefined);
  }

  for (const one of open) parts[one.at] = refused(one);
  return parts;
}

/**
 * Sends the requests that have no final result yet as one message, and stores their final results in `parts`.
 * @returns the region that answered. Null if no replica answered in this round, but one did in an earlier round.
 */
async function sendRound(context: RequestContext, open: Open[], until: number, parts: Part[]): Promise<string | null> {
  const request = batchOfAuthorized(open.map((one) => one.request));
  for (const { copies } of open) copies.sent();
  const answer = await askReplicas(context, request, until).catch((error: unknown) => {
    if (open.some(({ failed }) => failed === null)) throw error;
    // An earlier round has answered other requests of the batch. So the error is not thrown: only `open` fails.
    if (problemOf(error).options.outcome === "not-applied") for (const { copies } of open) copies.settled();
    return null;
  });
  if (answer === null) return null;

  const { reply, region } = answer;
  assert(reply.type === "batch" && reply.replies.length === open.length, "a batch is answered one by one");
  for (const [index, one] of open.entries()) {
    const own = reply.replies[index];
    assert(own !== undefined && own.type !== "batch" && own.type !== "status", "each answer is of one request");
    const { at, copies } = one;

    // Another replica got the same requests in this round and has not answered.
    if (answer.inDoubt) copies.sent();
    // This replica's copy is settled, unless its reply says that the write may still be applied.
    if (!isOpen(own)) copies.settled();

    if (own.type === "failed") {
      one.failed = own;
      if (isFinal(own.failure)) parts[at] = refused(one);
    } else parts[at] = { type: "answer", reply: own, region, inDoubt: copies.inDoubt };
  }
  return region;
}

const refused = ({ failed, copies }: Open): Part => ({ type: "problem", problem: failureOf(failed, copies.outcome) });
