/**
 * `POST /batch`: up to a thousand independent operations in one request. This is not a transaction: each operation has
 * its own result. The library also sends single calls here, such as a `put`.
 *
 * The dispatcher validates a request by the declaration `batchRoute`, and then calls `executeBatch`.
 */
import * as v from "valibot";
import { isList } from "../../../../src/support/json/json-shape.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency, ReadRequest, WriteRequest } from "../../../../src/replica/messages.ts";
import { askBatch } from "../../../replica-client/batches.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { pause, type RequestContext } from "../../../context.ts";
import { clientOf } from "../../../isolate/scheduler/fair-scheduler.ts";
import { jsonBody, type ParsedJson } from "../../../http/bodies/bodies.ts";
import { fields, named } from "../../../http/bodies/schemas.ts";
import { guardIn } from "../../../http/guards.ts";
import { idempotencyKey, partIdentity } from "../../../http/identity.ts";
import {
  parseOperation,
  batchResultSchema,
  fingerprinted,
  isPlainPut,
  needsOfParsed,
  operationSchema,
  toJson,
  type ParsedOperation,
} from "../batch-json.ts";
import { invalidQuery } from "../../../http/routing/parameters.ts";
import { needs, withOwnLease } from "../../../http/routing/permissions.ts";
import type { Query } from "../../../http/routing/query.ts";
import { oncePerBody, route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { readCodes, writeCodes } from "../../../replica-client/route-parts.ts";
import { writeRequest } from "../../../replica-client/writes.ts";

const sizeRule = `a batch has 1 to ${limits.requests.batchOperations} operations`;
const bodySchema = named(
  "BatchRequest",
  v.strictObject({
    operations: v.pipe(
      v.array(operationSchema),
      v.minLength(1, sizeRule),
      v.maxLength(limits.requests.batchOperations, sizeRule),
    ),
  }),
);

function hasOnlyPlainPuts(body: unknown): body is v.InferOutput<typeof bodySchema> {
  if (typeof body !== "object" || body === null || !("operations" in body) || Object.keys(body).length > 1)
    return false;
  const { operations } = body;
  if (!isList(operations) || operations.length < 1 || operations.length > limits.requests.batchOperations) return false;
  return operations.every(isPlainPut);
}

/** The parsed operations of a request. The check of permissions and the handler both need them. */
const operationsIn = oncePerBody(({ value }: ParsedJson<v.InferOutput<typeof bodySchema>>) =>
  value.operations.map((one, index) => parseOperation(one, `operations.${index}`)),
);

/** The request as a whole needs no permission besides the declared one. */
const noFurtherNeeds = undefined;

const batchRoute = route(
  {
    id: "batch",
    method: "POST",
    path: "/batch",
    about: "send up to 1,000 independent operations in one request",
    permission: withOwnLease(needs("body", "keys:read", "keys:write")),
    parameters: consistencyParameters,
    headers: ["If-Lock", "If-Election", "If-Attempt", "Idempotency-Key"],
    // The guard is the lock, election or job attempt that the writes depend on. The handler gets both as `checked`.
    precheck: (headers) => ({ guard: guardIn(headers), key: idempotencyKey(headers) }),
    body: jsonBody(bodySchema, limits.requests.keysBodyBytes, hasOnlyPlainPuts),
    counts: ({ body }) => body.value.operations.length,
    responses: {
      200: {
        about: "The result of each operation, in the order of the request",
        json: named("BatchResults", fields({ results: v.array(batchResultSchema) })),
        headers: ["Synod-Time"],
      },
    },
    problems: [...readCodes, ...writeCodes, "invalid-key"],
    example: {
      url: "/batch",
      body: { operations: [{ put: { key: "a", value: "1", if: "absent" } }, { delete: { key: "b" } }] },
      status: 200,
      response: {
        results: [
          { status: 201, key: "a", revision: 2, version: 1, createRevision: 2 },
          { status: 200, key: "b", deleted: false, revision: 2 },
        ],
      },
    },
  },
  noFurtherNeeds,
  // The permissions of each operation. One that lacks them is refused alone, and the handler finds it in `refusals`.
  (call) => operationsIn(call).map((one) => needsOfParsed(call.context, one)),
);

export const batchRoutes: readonly Served[] = [served(batchRoute, executeBatch)];

async function executeBatch(call: Call<typeof batchRoute>): Responds<typeof batchRoute> {
  const { request, query, checked, context, refusals } = call;
  const { guard, key: clientKey } = checked;
  const operations = operationsIn(call);
  const consistency = consistencyFor(query, operations);

  const delayMs = fairnessDelayMs(context, request.headers, operations.length);
  if (delayMs > 0) await pause(context, delayMs);

  // Each operation becomes one request to a replica.
  const requests = await Promise.all(
    operations.map(async (one, index): Promise<WriteRequest | ReadRequest> => {
      if (one.type === "get") return { type: "read", consistency, query: { type: "get", key: one.key.stored } };

      // With an idempotency key, a write's id follows from that key and its position, so a retry has the same id.
      const identity = await partIdentity(clientKey, context, index, fingerprinted(one.operation, guard));
      return writeRequest(context, { identity, guard, operation: one.operation });
    }),
  );
  const parts = await askBatch(context, requests, refusals);

  const results = parts.map((part, index) => toJson(part, operations[index], consistency));
  return jsonResponse({ results }, 200, {
    "cache-control": "no-store",
    "synod-time": String(Math.floor(context.clock())),
  });
}

/**
 * How long a batch waits before it is sent. One client's stream of large batches could keep the replica so busy that
 * other clients' requests would queue behind it. So while others are active, each batch reserves a time in proportion
 * to its size, and the client's next large batch waits for that time. Small batches and lone clients never wait.
 */
function fairnessDelayMs(context: RequestContext, headers: Headers, operationCount: number): number {
  const reservedMs = operationCount / limits.gateway.sharedOperationsPerMs;
  const client = clientOf(headers, context.principal);
  return context.memory.clients.delayOf(client, "operations", context.now(), reservedMs);
}

/** The consistency of the batch's reads. @throws {Problem} if the query sets one, but the batch has only writes. */
function consistencyFor(query: Query, operations: readonly ParsedOperation[]): Consistency {
  const given = consistencyParameters.find((one) => query.has(one));
  if (given !== undefined && operations.every(({ type }) => type !== "get")) {
    throw invalidQuery(`${given.name} applies only to batches with a get`);
  }
  return consistencyIn(query);
}
