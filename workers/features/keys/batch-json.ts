/** Operations on single keys as JSON, for batches and pipelines: parsing, fingerprints and answers. Pure. */
import * as v from "valibot";
import { assert } from "../../../src/support/assert.ts";
import { revision } from "../../../src/support/brand.ts";
import { bytesOf, isAscii } from "../../../src/support/bytes.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { Condition, Fence, Operation } from "../../../src/store/shared/command.ts";
import { packTransaction } from "../../../src/store/engine/transactions/transaction-codec.ts";
import { shortPut } from "../../../src/store/commands/key-operations.ts";
import type { Part } from "../../replica-client/batches.ts";
import { describeCondition } from "../../http/conditions.ts";
import { addFrom, addSchema, sumField } from "./adds.ts";
import { describeExpiry, expiresField, keepTtlField, ttlField, ttlFrom } from "./ttl.ts";
import { deletionFields, entryFields, entryJson, putFields, deletionToJson, putToJson } from "./entries.ts";
import { keyFields as keyResultFields, nameToJson } from "./entries.ts";
import { encodingSchema, keyFrom, leaseFrom, valueFrom, wholeSchema } from "../../http/bodies/fields.ts";
import { fields, named, revisionField, type Json } from "../../http/bodies/schemas.ts";
import type { NamedKey } from "../../http/routing/names.ts";
import { failureFields } from "../../http/responses/problem-schema.ts";
import { Problem, problemDocument, problemOf } from "../../http/responses/problems.ts";
import { found } from "../../replica-client/reads.ts";
import { expectOutcome } from "../../replica-client/writes.ts";
import type { Need } from "../../../src/tokens/needs.ts";
import type { RequestContext } from "../../context.ts";
import { needsOfWrite } from "../../replica-client/stages/authorize.ts";
import { readsKey } from "../../replica-client/permissions/message-needs.ts";

const keyFields = { key: v.string(), keyEncoding: encodingSchema };
const conditionSchema = v.optional(
  v.union(
    [v.picklist(["absent", "present"]), v.strictObject({ modRevision: wholeSchema(1) })],
    `must be "absent", "present" or {"modRevision": <revision>}`,
  ),
);
const kinds = ["put", "get", "delete", "add"] as const;
export const operationSchema = named(
  "BatchOperation",
  v.pipe(
    v.strictObject({
      put: v.optional(
        v.strictObject({
          ...keyFields,
          value: v.string(),
          encoding: encodingSchema,
          lease: v.optional(v.string()),
          if: conditionSchema,
          ttl: ttlField(),
          expires: expiresField(),
          keepTtl: keepTtlField,
        }),
      ),
      get: v.optional(v.strictObject(keyFields)),
      delete: v.optional(v.strictObject({ ...keyFields, if: conditionSchema })),
      add: v.optional(addSchema),
    }),
    v.check((one) => Object.keys(one).length === 1, `takes exactly one of ${kinds.join(", ")}`),
  ),
);

/** True for a put with only a key and a value. Most operations are such puts, and this is faster than the schema. */
export function isPlainPut(operation: unknown): operation is { put: { key: string; value: string } } {
  if (typeof operation !== "object" || operation === null || !("put" in operation)) return false;
  const { put } = operation;
  if (typeof put !== "object" || put === null || !("key" in put && "value" in put)) return false;
  const hasNoOtherField = Object.keys(operation).length === 1 && Object.keys(put).length === 2;
  return hasNoOtherField && typeof put.key === "string" && typeof put.value === "string";
}

export type ParsedOperation =
  | { readonly type: "get"; readonly key: NamedKey }
  | { readonly type: "put" | "delete" | "add"; readonly key: NamedKey; readonly operation: Write };
/** An add is sent as a transaction with that one step, so the audit log lists it as `txn`. */
type Write = Extract<Operation, { readonly type: "put" | "delete" | "txn" }>;

/** @param at the operation's path in the body, for errors. @throws {Problem} if a field is invalid. */
export function parseOperation(body: v.InferOutput<typeof operationSchema>, at: string): ParsedOperation {
  if (body.put !== undefined) {
    const { put } = body;
    const key = keyFrom(put.key, put.keyEncoding, `${at}.put.key`);
    const condition = conditionFrom(put.if);
    const isPlain = (put.encoding ?? put.lease ?? put.ttl ?? put.expires ?? put.keepTtl) === undefined;
    const short = isPlain ? shortPut(key.stored, put.value, condition) : null;
    if (short !== null) return { type: "put", key, operation: short };

    const operation = {
      type: "put",
      key: key.stored,
      value: valueFrom(put.value, put.encoding, `${at}.put.value`),
      condition,
      ...(put.lease === undefined ? {} : { tie: leaseFrom(put.lease, `${at}.put.lease`) }),
      ...ttlFrom(put, `${at}.put`),
      ...(put.keepTtl === true && ({ keepsLease: true } as const)),
    } as const;
    return { type: "put", key, operation };
  }
  if (body.delete !== undefined) {
    const key = keyFrom(body.delete.key, body.delete.keyEncoding, `${at}.delete.key`);
    const operation = { type: "delete", key: key.stored, condition: conditionFrom(body.delete.if) } as const;
    return { type: "delete", key, operation };
  }
  if (body.add !== undefined) {
    const add = addFrom(body.add, `${at}.add`);
    const operation = { type: "txn", transaction: { compares: [], success: [add], failure: [] } } as const;
    return { type: "add", key: { bytes: bytesOf(add.key.slice(1)), stored: add.key }, operation };
  }
  const { key = "", keyEncoding } = body.get ?? {};
  return { type: "get", key: keyFrom(key, keyEncoding, `${at}.get.key`) };
}

export const needsOfParsed = (context: RequestContext, one: ParsedOperation): readonly Need[] =>
  one.type === "get" ? [readsKey(one.key.stored)] : needsOfWrite(context, one.operation);

function conditionFrom(given: v.InferOutput<typeof conditionSchema>): Condition {
  if (given === undefined) return { type: "always" };
  return typeof given === "string"
    ? { type: given }
    : { type: "unchanged-since", modRevision: revision(given.modRevision) };
}

/** The fields of an operation that are hashed to detect an idempotency key that is reused for another request. */
export function fingerprinted(operation: Write, guard: Fence | null) {
  if (operation.type === "txn") {
    const condition = JSON.stringify(packTransaction(operation.transaction));
    return { method: "POST", path: "/batch", condition, body: new Uint8Array(0), ...(guard === null ? {} : { guard }) };
  }
  const tied = operation.type === "put" ? describeExpiry(operation) : "";
  return {
    method: operation.type.toUpperCase(),
    path: `/kv/${operation.key}`,
    condition: `${describeCondition(operation.condition)}${tied}`,
    body: operation.type === "put" ? (operation.text ?? operation.value) : new Uint8Array(0),
    ...(guard === null ? {} : { guard }),
  };
}

export const batchResultSchema = named(
  "BatchResult",
  v.union([
    fields({ status: v.literal(200), ...entryFields, revision: revisionField }),
    fields({ status: v.picklist([200, 201]), ...putFields }),
    fields({ status: v.literal(200), ...deletionFields }),
    fields(failureFields),
    fields({ status: v.literal(200), ...keyResultFields, value: sumField, revision: revisionField }),
  ]),
);
type Result = Json<typeof batchResultSchema>;

/** The answer that the operation would get as its own request: a status, and its fields or its problem. */
export function toJson(part: Part, request: ParsedOperation | undefined, consistency: Consistency): Result {
  const method = request?.type === "get" ? "GET" : "POST";
  try {
    if (part.type === "problem" || request === undefined)
      throw part.type === "problem" ? part.problem : new Error("no part");
    return partToJson(part, request, consistency);
  } catch (error) {
    const problem = problemDocument(problemOf(error), method);
    return { status: problem.status, problem };
  }
}

function partToJson(
  { reply, region, inDoubt }: Extract<Part, { type: "answer" }>,
  request: ParsedOperation,
  level: Consistency,
): Result {
  if (reply.type === "result") {
    const { result, revision: at } = found(region, reply, level, "entry");
    if (result.entry === null)
      throw new Problem("key-not-found", "the key does not exist", { extra: { revision: at } });
    return { status: 200, ...entryJson(result.entry), revision: at };
  }
  if (request.type === "put") {
    const { outcome } = expectOutcome(reply.outcome, "put", inDoubt, {});
    const { revision: at, version, createRevision } = outcome;
    const [status, key] = [version === 1 ? 201 : 200, request.key.stored.slice(1)] as const;
    // Most keys are ASCII, and need neither a decoder nor the field `keyEncoding`.
    if (isAscii(key)) return { status, key, revision: at, version, createRevision };
    return { status, ...putToJson(request.key, outcome) };
  }
  if (request.type === "add") {
    const { outcome } = expectOutcome(reply.outcome, "txn", inDoubt, {});
    const [sum] = outcome.responses ?? [];
    assert(sum?.type === "add", "the outcome of a lone add keeps its sum");
    return { status: 200, ...nameToJson(request.key), value: sum.value, revision: outcome.revision };
  }
  const { outcome } = expectOutcome(reply.outcome, "deleted", inDoubt, {});
  return { status: 200, ...deletionToJson(request.key, outcome) };
}
