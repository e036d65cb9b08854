/** Sends many requests to a replica, in as few messages as possible. Each request has its own outcome (SPEC U1). */
import { assert } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import type {
  ClientReply,
  Consistency,
  Query,
  QueryResult,
  ReadRequest,
  WriteRequest,
} from "../../../src/replica/messages.ts";
import { Problem, withOutcome } from "../../http/responses/problems.ts";
import { askBatch, type Part } from "../../replica-client/batches.ts";
import { withoutSecrets } from "../../replica-client/permissions/registry-secrets.ts";
import { found, read, type Read } from "../../replica-client/reads.ts";
import type { RequestContext } from "../../context.ts";

/** Sends the messages one after the other. @returns the result of each request, in order. */
export async function inMessages(
  context: RequestContext,
  requests: readonly (WriteRequest | ReadRequest)[],
): Promise<readonly Part[]> {
  const parts: Part[] = [];
  for (let from = 0; from < requests.length; from += limits.log.batchCommands) {
    const some = requests.slice(from, from + limits.log.batchCommands);
    try {
      parts.push(...(await askBatch(context, some)));
    } catch (error) {
      // If earlier messages were answered, they must keep their results. So only this message's requests fail.
      if (from === 0 || !(error instanceof Problem)) throw error;
      parts.push(...some.map((): Part => ({ type: "problem", problem: error })));
    }
  }
  return parts;
}

export type ResultReply = Extract<ClientReply, { type: "result" }>;

/** Runs many reads in preparation for a write. That write is not sent yet, so a failed read is `not-applied`. */
export async function readAll(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly Query[],
): Promise<readonly (ResultReply | Problem)[]> {
  const reads = queries.map((query): ReadRequest => ({ type: "read", consistency, query }));
  return (await inMessages(context, reads)).map((part) => {
    if (part.type === "problem") return withOutcome(part.problem, "not-applied");
    assert(part.reply.type === "result", "a read is answered with a result");
    return part.reply;
  });
}

/**
 * Like `read` for many queries of the registry, which share messages. Yields the results in order, each with its label.
 * A message's reply has a limited size, so the reads that did not fit are sent again.
 */
export async function* readEach<Label, Type extends QueryResult["type"]>(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly (readonly [Label, Query])[],
  type: Type,
): AsyncGenerator<readonly [Label, Read<Type>], void> {
  let done = 0;
  let count: number = limits.services.lookupsPerMessage;
  while (done < queries.length) {
    const some = queries.slice(done, done + count);
    const requests = some.map(([, query]): ReadRequest => ({ type: "read", consistency, query }));
    // A lone read can share its call with the equal reads of other requests.
    const parts = some.length === 1 ? [] : await askBatch(context, requests);
    const before = done;
    for (const [at, [label, query]] of some.entries()) {
      const part = parts[at];
      if (part?.type === "answer") {
        assert(part.reply.type === "result", "a read is answered with a result");
        const result = withoutSecrets(context, part.reply.result);
        yield [label, found(part.region, { ...part.reply, result }, consistency, type)];
      } else if (at === 0) yield [label, await read(context, consistency, query, type)];
      else break;
      done += 1;
    }
    // The replica has worked in vain for the reads that did not fit, so the next message has about as many as did.
    count = Math.min(2 * (done - before), limits.services.lookupsPerMessage);
  }
}
