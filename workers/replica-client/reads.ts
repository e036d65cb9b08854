/**
 * How features read the store. A replica's reply can be a result of any type, or a reason why there is none. `read`
 * sends the query through the stages (`stages.ts`), and returns the result with the type that the caller expects. Every
 * other reply becomes a `Problem`.
 */
import { assert } from "../../src/support/assert.ts";
import type { Revision } from "../../src/support/brand.ts";
import type { ClientReply, Consistency, Query as StoreQuery, QueryResult } from "../../src/replica/messages.ts";
import { outcomeOf } from "../http/responses/outcome.ts";
import { Problem, withOutcome } from "../http/responses/problems.ts";
import { askReplicas } from "./stages.ts";
import type { RequestContext } from "../context.ts";
import { replicasOf } from "./current-regions.ts";
import { movedProblem, refusedProblem } from "./refusals.ts";
import { withoutSecrets } from "./permissions/registry-secrets.ts";

/** The result, and the headers that state its region, revision and age. */
export interface Read<Type extends QueryResult["type"]> {
  readonly result: Extract<QueryResult, { type: Type }>;
  readonly revision: Revision;
  readonly headers: Readonly<Record<string, string>>;
}

interface ReadOptions {
  /**
   * After keys have moved to another namespace, a read of them is refused. `old` returns the copies that the move has
   * left behind instead (SPEC O11).
   */
  readonly movedKeys?: "old";
  /**
   * If the namespace has been idle, the first replica may be slow to start. A second one is asked after at most this
   * time.
   */
  readonly firstCopyMs?: number | undefined;
}

/** @throws {Problem} if no replica could answer, or as `found` does. */
export async function read<Type extends QueryResult["type"]>(
  context: RequestContext,
  consistency: Consistency,
  query: StoreQuery,
  type: Type,
  { movedKeys, firstCopyMs }: ReadOptions = {},
): Promise<Read<Type>> {
  const request = { type: "read", consistency, query } as const;
  const { region, reply } = await askReplicas(context, request, Infinity, firstCopyMs).catch(withoutDoubt);
  assert(reply.type === "result", "a read is answered with a result");

  // Results about services can hold details that this API token may not see.
  const result = withoutSecrets(context, reply.result);
  if (movedKeys === "old") {
    const { movedTo: _, ...old } = reply;
    return found(region, { ...old, result }, consistency, type);
  }
  return found(region, result === reply.result ? reply : { ...reply, result }, consistency, type);
}

/**
 * Reads details that a response can do without, from a replica that has reached a revision.
 * @returns null if the read fails.
 */
export async function readIfPossible<Type extends QueryResult["type"]>(
  context: RequestContext,
  atLeast: Revision,
  query: StoreQuery,
  type: Type,
): Promise<Read<Type>["result"] | null> {
  try {
    return (await read(context, { type: "session", atLeast }, query, type)).result;
  } catch (error) {
    if (error instanceof Problem) return null;
    throw error;
  }
}

/**
 * After a failed call, the error may say that the outcome is unknown. A read has no effect, even if it came as a POST,
 * so its outcome is always `not-applied`.
 */
function withoutDoubt(error: unknown): never {
  throw error instanceof Problem ? withOutcome(error, outcomeOf(false)) : error;
}

/**
 * Converts the reply of the replica in `region` to a `Read`.
 * @throws {Problem} if the requested revision is compacted or in the future, the result too large, or its keys moved.
 */
export function found<Type extends QueryResult["type"]>(
  region: string,
  { result, revision, ageMs, movedTo }: Extract<ClientReply, { type: "result" }>,
  consistency: Consistency,
  type: Type,
): Read<Type> {
  if (movedTo !== undefined) throw movedProblem(movedTo);
  if (result.type === "compacted") {
    throw new Problem("revision-compacted", `revisions below ${result.compactedRevision} were compacted`, {
      extra: { compactedRevision: result.compactedRevision },
    });
  }
  if (result.type === "future") throw new Problem("revision-in-future", "the revision does not exist yet");
  if (result.type === "refused") throw refusedProblem(result);
  assert(isOfType(result, type), `a question for ${type} is answered with one`);
  const headers = {
    "synod-revision": String(revision),
    "synod-consistency": consistency.type,
    "synod-age": ageMs === null ? "unknown" : String(ageMs),
    "synod-region": region,
    "cache-control": "no-cache",
  };
  return { result, revision, headers };
}

const isOfType = <Type extends QueryResult["type"]>(
  result: QueryResult,
  type: Type,
): result is Extract<QueryResult, { type: Type }> => result.type === type;

/** Reads only the store's revision. Any API token with a rule for the namespace may do that. */
export const readRevision = async (context: RequestContext, consistency: Consistency): Promise<Read<"last-changes">> =>
  read(context, consistency, { type: "last-changes", ranges: [] }, "last-changes");

/**
 * For a write that starts a timer. The leader answers before the other replicas have the write. If it failed just then,
 * no replica of an idle namespace would know of the timer until the next request.
 *
 * So this sends a linearizable read to each replica, which makes it apply the write and set its alarm. It ends when a
 * majority has answered, or no further replica will. It never throws, because the write was applied (SPEC U1).
 */
export async function awaitMajorityApplied(context: RequestContext): Promise<void> {
  const replicas = replicasOf(context);
  let missing = Math.floor(replicas.length / 2) + 1;
  return new Promise((resolve) => {
    const reads = replicas.map(async (region) => {
      await readRevision({ ...context, replicas: [region] }, { type: "linearizable" });
      missing -= 1;
      if (missing === 0) resolve();
    });
    context.afterwards(Promise.allSettled(reads).then(() => resolve()));
  });
}
