/**
 * Takes the permits of rate limits, or repeats a recent refusal from the gateway's memory (SPEC K14). The route must have
 * checked the permission for each name, because a refusal from memory passes no other check.
 */
import { assert } from "../../../src/support/assert.ts";
import type { ClientReply, ReadRequest, WriteRequest } from "../../../src/replica/messages.ts";
import { standingOf } from "../../../src/store/rate-limits/permits.ts";
import { reserveMsOf } from "../../../src/support/limits/rate-limits.ts";
import {
  RefusalMemory,
  standingAtZero,
  type Demand,
  type Standing,
} from "../../../src/support/memory/refusal-memory.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { limits } from "../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { briefIdentity, freshIdentity, ownName } from "../../http/identity.ts";
import { Problem, problemOf } from "../../http/responses/problems.ts";
import { askBatch } from "../../replica-client/batches.ts";
import { ByNamespace, memoryKey } from "../../isolate/memory.ts";
import { refusedProblem } from "../../replica-client/refusals.ts";
import { askReplicas } from "../../replica-client/stages.ts";
import { expectOutcome, writeRequest } from "../../replica-client/writes.ts";

export interface Take {
  readonly name: string;
  readonly demand: Demand;
  /** The most permits to reserve besides the cost. */
  readonly extra: number;
  /** The client's idempotency key. */
  readonly key: string | null;
}

export interface Taken extends Standing {
  readonly reserve?: { readonly reserved: number; readonly reservedMs: number };
}

/** The recent refusals of rate limits, by the `memoryKey` of their name. */
export const refusalsOf = memoryPart(() => new RefusalMemory());

/** The names of the recent calls that were not refused, by idempotency key. */
const sentTakesOf = memoryPart(() => new ByNamespace<string>(new Lru(limits.rateLimits.rememberedNames)));

/** A retry of a call that may have taken its permits gets no refusal from memory, because the store knows its result. */
function remembered(context: RequestContext, { name, demand, key }: Take): Standing | null {
  if (demand.limit === 0) return standingAtZero(demand);
  const refusal = refusalsOf(context).find(memoryKey(context, name), demand, context.now());
  if (refusal === null) return null;
  const isRetry = key !== null && sentTakesOf(context).get(context, ownName(context, key)) === name;
  return isRetry ? null : refusal;
}

const holdMsOf = ({ demand, extra }: Take): number => (extra === 0 ? 0 : reserveMsOf(demand.perMs));

function requestOf(context: RequestContext, take: Take): WriteRequest | ReadRequest {
  const { name, demand, extra, key } = take;
  if (demand.cost === 0)
    return { type: "read", consistency: { type: "linearizable" }, query: { type: "rate-limit", name } };
  const parts = [name, demand.limit, demand.perMs, demand.cost, extra];
  const identity = key === null ? freshIdentity(context.random) : briefIdentity(context, key, parts);
  if (key !== null) sentTakesOf(context).set(context, ownName(context, key), name);
  const operation = { type: "take-permits", name, ...demand, extra, holdMs: holdMsOf(take) } as const;
  return writeRequest(context, { identity, guard: null, operation });
}

/** @throws {Problem} if the command was not applied. */
function takenBy(context: RequestContext, take: Take, reply: ClientReply, inDoubt: boolean): Taken {
  if (reply.type === "result") {
    const { result } = reply;
    if (result.type === "refused") throw refusedProblem(result);
    assert(result.type === "rate-limits", "a read of a rate limit is answered with its row");
    return standingOf(result.rows[0]?.entries ?? [], take.demand, result.now);
  }
  assert(reply.type === "outcome", "a write is answered with an outcome");
  const { outcome: permits } = expectOutcome(reply.outcome, "permits", inDoubt, {});
  refusalsOf(context).note(memoryKey(context, take.name), take.demand, permits, context.now());
  if (take.key !== null && permits.retryAfterMs > 0) sentTakesOf(context).delete(context, ownName(context, take.key));
  const { reserved } = permits;
  return reserved === 0 ? permits : { ...permits, reserve: { reserved, reservedMs: holdMsOf(take) } };
}

/** A single write, which may share a call with those of other requests. @throws {Problem} */
export async function takeOne(context: RequestContext, take: Take): Promise<Taken> {
  const refusal = remembered(context, take);
  if (refusal !== null) return refusal;
  const { reply, inDoubt } = await askReplicas(context, requestOf(context, take));
  return takenBy(context, take, reply, inDoubt);
}

/** @param takes a problem stands for a call that is not permitted. @returns the result of each call. */
export async function takeAll(
  context: RequestContext,
  takes: readonly (Take | Problem)[],
): Promise<readonly (Taken | Problem)[]> {
  const known = takes.map((one) => (one instanceof Problem ? one : (remembered(context, one) ?? one)));
  const open = known.filter((one) => "demand" in one);
  const requests = open.length > 1 ? open.map((one) => requestOf(context, one)) : [];
  const parts = requests.length === 0 ? null : askBatch(context, requests);
  const resultOf = async (take: Take, at: number): Promise<Taken> => {
    if (parts === null) return takeOne(context, take);
    const part = (await parts)[at];
    if (part?.type === "problem") throw part.problem;
    assert(part !== undefined, "a batch has a reply for each request");
    return takenBy(context, take, part.reply, part.inDoubt);
  };
  let sent = 0;
  return Promise.all(known.map(async (one) => ("demand" in one ? resultOf(one, sent++).catch(problemOf) : one)));
}
