/**
 * `kv/batch`, Synod's own call, in which `synod etcd` sends the calls of several clients. It is not a transaction. Each
 * call runs its usual handler, and gets its own response or error. Only their messages to a replica are combined.
 * Upholds I21.
 *
 * `requests` has up to 256 operations in the form of a transaction's, and `responses` has the response or error of
 * each. An operation whose response could be large is not applied, and gets `{"alone":true}`. The client must then send
 * it by itself. The call refuses `Idempotency-Key` and the `If-` headers, and ignores `Synod-Session`.
 */
import { bytesRead } from "../../../src/replica/entries.ts";
import type { ClientRequest, ReadRequest, WriteRequest } from "../../../src/replica/messages.ts";
import { isCoalesced } from "../../../src/store/commands/operation-table.ts";
import { limits } from "../../../src/support/limits.ts";
import { pause, type ReplicaReply, type RequestContext } from "../../context.ts";
import { clientOf } from "../../isolate/scheduler/fair-scheduler.ts";
import { charge } from "../../http/permissions/token-limits.ts";
import { askBatch, type Part } from "../../replica-client/batches.ts";
import { askReplicas } from "../../replica-client/stages.ts";
import type { EtcdCall } from "./calls.ts";
import { errorDocument, failing } from "./errors.ts";
import { deleteRange, put, range, txn } from "./kv.ts";
import type { Message } from "./message.ts";
import { needsOfCall, permitted } from "./needs.ts";

type Ask = NonNullable<RequestContext["ask"]>;

/** The members of a `RequestOp`, each with the name and the handler of its call. */
const handlers = [
  ["request_range", "kv/range", range],
  ["request_put", "kv/put", put],
  ["request_delete_range", "kv/deleterange", deleteRange],
  ["request_txn", "kv/txn", txn],
] as const;

/** The call was not applied, because its response is or may be large. The client must send it by itself. */
class Alone extends Error {}

export async function batch(call: EtcdCall, from: Message): Promise<object> {
  const { context, headers } = call;
  const requests = from.messages("requests");
  if (requests.length > limits.compat.etcdBatchCalls) throw failing.tooManyOperations();
  const gapMs = requests.length / limits.gateway.sharedOperationsPerMs;
  const client = clientOf(headers, context.principal);
  const delayMs = context.memory.clients.delayOf(client, "operations", context.now(), gapMs);
  if (delayMs > 0) await pause(context, delayMs);
  // Headers such as `Synod-Session` describe one write.
  const noHeaders = new Headers();
  const shared = new SharedMessage(context, requests.length);
  const responses = requests.map(async (request, index) => {
    try {
      // The request itself was counted against the token's rate, which pays for the first call.
      const refusal = index === 0 ? null : charge(context, 0);
      if (refusal !== null) throw refusal;
      return await answer({ ...call, headers: noHeaders }, request, shared.askFor(index));
    } catch (error) {
      return error instanceof Alone ? { alone: true } : errorDocument(error);
    } finally {
      shared.stopWaitingFor(index);
    }
  });
  return { responses: await Promise.all(responses) };
}

async function answer(call: EtcdCall, operation: Message, ask: Ask): Promise<object> {
  for (const [member, name, handler] of handlers) {
    const request = operation.message(member);
    if (request === null) continue;
    const own = { ...call, needsOf: (message: Message) => needsOfCall(call.context, name, message) };
    // `ask` is set after the check, which may read the API token's record in another namespace.
    const { context } = call.context.access === null ? own : await permitted(own, request);
    return handler({ ...own, context: { ...context, ask } }, request);
  }
  throw failing.keyNotFound();
}

/** A replica limits the results of a batch's reads, but not those of its writes, which it has applied by then. */
function mayJoin(request: ClientRequest): request is ReadRequest | WriteRequest {
  if (request.type === "write") return isCoalesced(request.operation);
  if (request.type !== "read") return false;
  return request.query.type !== "range" || request.query.range.range.end === null;
}

function isTooLarge(part: Part): boolean {
  if (part.type === "problem") return part.problem.code === "too-large" && part.problem.options.outcome !== "unknown";
  return part.reply.type === "result" && bytesRead(part.reply.result) > limits.compat.etcdBatchResultBytes;
}

/** Collects the first request of each call to the replicas, and sends them when every call has made one or has ended. */
class SharedMessage {
  readonly #context: RequestContext;
  readonly #awaited: Set<number>;
  readonly #requests: (ReadRequest | WriteRequest)[] = [];
  readonly #parts = Promise.withResolvers<readonly Part[]>();

  constructor(context: RequestContext, calls: number) {
    this.#context = context;
    this.#awaited = new Set(Array.from({ length: calls }, (_, index) => index));
  }

  askFor(index: number): Ask {
    return async (context, request): Promise<ReplicaReply> => {
      if (!this.#awaited.has(index)) return askReplicas({ ...context, ask: undefined }, request);
      if (!mayJoin(request)) throw new Alone();
      const at = this.#requests.push(request) - 1;
      this.stopWaitingFor(index);
      const part = (await this.#parts.promise)[at];
      if (part === undefined) throw new Error("each request of a batch has a result");
      if (isTooLarge(part)) throw new Alone();
      if (part.type === "problem") throw part.problem;
      return part;
    };
  }

  stopWaitingFor(index: number): void {
    if (!this.#awaited.delete(index) || this.#awaited.size > 0 || this.#requests.length === 0) return;
    this.#parts.resolve(askBatch(this.#context, this.#requests));
  }
}
