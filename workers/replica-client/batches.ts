/**
 * Sends several independent requests in one message to a replica. Requests that this replica could not serve go to the
 * next one, as if sent alone. Each request gets its own outcome (SPEC U1).
 *
 * Each such message is a "round". If the first replica serves 8 of 10 requests and reports `no-quorum` for 2, the second
 * round sends those 2 to another replica.
 */
import { assert } from "../../src/support/assert.ts";
import { limits } from "../../src/support/limits.ts";
import type { ClientReply, ReadRequest, WriteRequest } from "../../src/replica/messages.ts";
import { outcomeOf } from "../http/responses/outcome.ts";
import { Problem, problemOf } from "../http/responses/problems.ts";
import { replicasOf } from "./current-regions.ts";
import { failureOf, isFinal, isOpen as mayStillBeApplied } from "./refusals.ts";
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
interface Unfinished {
  /** Its position in the batch. */
  readonly at: number;
  readonly request: WriteRequest | ReadRequest;
  /** True once a replica has got a copy of the request that it may have applied, or may still apply. */
  inDoubt: boolean;
  /** Null until a replica has reported a failure for the request. */
  lastFailure: FailedReply | null;
}

/**
 * @param refusals for each request, its refusal by the route's permission check. A refused request is not sent.
 * @throws {Problem} if no replica answered at all. Its outcome then holds for every request.
 */
export async function askBatch(
  context: RequestContext,
  requests: readonly (WriteRequest | ReadRequest)[],
  refusals: readonly (Problem | null)[] = [],
): Promise<readonly Part[]> {
  // The root token and Synod's own work have no `access`, and need no check.
  const checked = context.access === null ? requests : await authorizeEach(context, requests, refusals);
  const until = context.now() + limits.gateway.gatewayMs;

  const parts: Part[] = [];
  let unfinished: Unfinished[] = [];
  checked.forEach((request, at) => {
    if (request instanceof Problem) parts[at] = { type: "problem", problem: request };
    else unfinished.push({ at, request, inDoubt: false, lastFailure: null });
  });

  // Reads go first, because a read behind a write would wait for it, and return its value.
  unfinished.sort((a, b) => Number(a.request.type === "write") - Number(b.request.type === "write"));

  // Each round sends the unfinished requests to a replica that has not answered yet.
  const asked: string[] = [];
  while (unfinished.length > 0 && context.now() < until) {
    // Computed in each round, because a reply may report that the namespace has moved to other regions.
    const replicas = replicasOf(context).filter((region) => !asked.includes(region));
    if (replicas.length === 0) break;

    // A batch may renew leases, and the leader may delay renewals to commit them with other writes (E10). A retry has
    // lost time already, so `withoutWaiting` forbids the leader that delay.
    const isFirstRound = asked.length === 0;
    const roundContext = isFirstRound ? context : { ...withoutWaiting(context), replicas };
    const region = await sendRound(roundContext, unfinished, until, parts, isFirstRound);
    if (region === null) break;
    asked.push(region);
    unfinished = unfinished.filter(({ at }) => parts[at] === undefined);
  }

  for (const one of unfinished) parts[one.at] = failedPart(one);
  return parts;
}

/**
 * Sends the unfinished requests as one message, and stores their final results in `parts`.
 * @returns the region that answered, or null if none did.
 * @throws {Problem} instead of returning null, in the first round.
 */
async function sendRound(
  context: RequestContext,
  unfinished: readonly Unfinished[],
  until: number,
  parts: Part[],
  isFirstRound: boolean,
): Promise<string | null> {
  const request = batchOfAuthorized(unfinished.map((one) => one.request));
  const answer = await askReplicas(context, request, until).catch((error: unknown) => {
    if (isFirstRound) throw error;
    // An earlier round may have served other requests, and throwing would lose their results.
    if (problemOf(error).options.outcome !== "not-applied") for (const one of unfinished) one.inDoubt = true;
    return null;
  });
  if (answer === null) return null;

  const { reply, region } = answer;
  assert(reply.type === "batch" && reply.replies.length === unfinished.length, "a batch is answered one by one");
  for (const [index, one] of unfinished.entries()) {
    const own = reply.replies[index];
    assert(own !== undefined && own.type !== "batch" && own.type !== "status", "each answer is of one request");

    // `askReplicas` may have sent the message to a second replica too, which has not answered (`answer.inDoubt`). Or
    // this replica reports a failure, but may have forwarded the write before.
    if (answer.inDoubt || mayStillBeApplied(own)) one.inDoubt = true;

    if (own.type === "failed") {
      one.lastFailure = own;
      if (isFinal(own.failure)) parts[one.at] = failedPart(one);
    } else parts[one.at] = { type: "answer", reply: own, region, inDoubt: one.inDoubt };
  }
  return region;
}

function failedPart({ lastFailure, inDoubt }: Unfinished): Part {
  return { type: "problem", problem: failureOf(lastFailure, outcomeOf(inDoubt)) };
}
