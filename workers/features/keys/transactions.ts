/**
 * Transactions as JSON: converts the body of `POST /txn` to the store's transaction, and its results to answers like
 * those of `/kv`. Checks every size here, so that a client gets a specific error. Pure.
 */
import * as v from "valibot";
import { revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { userKey, userRange } from "../../../src/store/shared/key-space.ts";
import { allOf } from "../../../src/store/engine/keys/ranges.ts";
import { changesKeyTwice, prefixRange, sizeOf } from "../../../src/store/shared/transaction.ts";
import type {
  Compare,
  KeyRange,
  Transaction,
  TxnOperation,
  TxnResponse,
} from "../../../src/store/shared/transaction.ts";
import { addFrom, addSchema, sumField } from "./adds.ts";
import { expiresField, keepTtlField, ttlField, ttlFrom } from "./ttl.ts";
import { entryJson, entrySchema } from "./entries.ts";
import {
  bytesFrom,
  encodingSchema,
  invalid,
  keyFrom,
  leaseFrom,
  valueFrom,
  wholeSchema,
} from "../../http/bodies/fields.ts";
import { about, fields, integer, named, type Json } from "../../http/bodies/schemas.ts";
import { checkKeySize } from "../../http/routing/names.ts";
import { Problem } from "../../http/responses/problems.ts";

/** The keys of an operation: one key, a prefix, or a range from `from` (included) to `to` (not included). */
const rangeFields = {
  key: about("Selects one key", v.optional(v.string())),
  prefix: about("Selects all keys that begin with this prefix", v.optional(v.string())),
  from: about("Selects a range of keys, which begins with this key", v.optional(v.string())),
  to: about("The end of the selected range of keys. This key itself is not in the range", v.optional(v.string())),
  keyEncoding: encodingSchema,
};

const relations = ["equal", "notEqual", "greater", "less"] as const;
type Relation = (typeof relations)[number];
const aspects = ["version", "created", "modified", "lease", "value"] as const;
type Aspect = (typeof aspects)[number];
/** The operand of a comparison. Its type depends on the aspect that is compared, such as `version` or `value`. */
type Side = string | number | null;

const only = (names: readonly string[]): string => `takes exactly one of ${names.join(", ")}`;
const one = <T extends object>(names: readonly string[]) =>
  v.check<T, string>((object) => names.filter((name) => Object.hasOwn(object, name)).length === 1, only(names));

const against = <T>(operand: v.GenericSchema<unknown, T>) =>
  v.optional(
    v.pipe(
      v.strictObject({
        equal: v.optional(operand),
        notEqual: v.optional(operand),
        greater: v.optional(operand),
        less: v.optional(operand),
      }),
      one(relations),
    ),
  );

const compareSchema = named(
  "Comparison",
  v.pipe(
    v.strictObject({
      ...rangeFields,
      version: about("Compares the key's `version`, which is 0 for a missing key", against(wholeSchema(0))),
      created: about("Compares the key's `createRevision`, which is 0 for a missing key", against(wholeSchema(0))),
      modified: about("Compares the key's `modRevision`, which is 0 for a missing key", against(wholeSchema(0))),
      lease: about(
        "Compares the id of the key's lease, which is null if the key has no lease or is missing",
        against(v.nullable(v.string())),
      ),
      value: about(
        "Compares the key's value. For a missing key, this comparison is false, even with `notEqual`",
        against(v.string()),
      ),
      encoding: encodingSchema,
    }),
    one(aspects),
  ),
);

const previousField = about(
  "If true, the result has each changed key's entry from before the write",
  v.optional(v.boolean(), false),
);

const putSchema = v.strictObject({
  key: v.string(),
  keyEncoding: encodingSchema,
  value: v.optional(v.string()),
  encoding: encodingSchema,
  keepValue: about(
    "If true, the key keeps its value, for example to get another lease. A missing key fails the transaction with `key-not-found`",
    v.optional(v.boolean(), false),
  ),
  lease: v.optional(v.string()),
  keepLease: about("Another name for `keepTtl`", v.optional(v.boolean(), false)),
  previous: previousField,
  ttl: ttlField(),
  expires: expiresField(),
  keepTtl: keepTtlField,
});
const deleteSchema = v.strictObject({ ...rangeFields, previous: previousField });

const sortNames = { key: "key", version: "version", created: "create", modified: "mod", value: "value" } as const;
const getSchema = v.strictObject({
  ...rangeFields,
  limit: v.optional(wholeSchema(1)),
  revision: about(
    "Reads the keys as they were at this past revision. A transaction with a write cannot have this field",
    v.optional(wholeSchema(1)),
  ),
  sort: v.optional(v.picklist(["key", "version", "created", "modified", "value"]), "key"),
  order: v.optional(v.picklist(["ascending", "descending"]), "ascending"),
  keysOnly: v.optional(v.boolean(), false),
  countOnly: v.optional(v.boolean(), false),
});

const kinds = ["put", "delete", "get", "txn", "add"] as const;
type OperationBody = {
  put?: v.InferOutput<typeof putSchema> | undefined;
  delete?: v.InferOutput<typeof deleteSchema> | undefined;
  get?: v.InferOutput<typeof getSchema> | undefined;
  txn?: TransactionBody | undefined;
  add?: v.InferOutput<typeof addSchema> | undefined;
};
interface TransactionBody {
  if: v.InferOutput<typeof compareSchema>[];
  then: OperationBody[];
  else: OperationBody[];
}

export const operationSchema: v.GenericSchema<unknown, OperationBody> = named(
  "TxnOperation",
  v.pipe(
    v.strictObject({
      put: v.optional(putSchema),
      delete: v.optional(deleteSchema),
      get: v.optional(getSchema),
      txn: v.optional(v.lazy(() => transactionBody)),
      add: v.optional(addSchema),
    }),
    one(kinds),
  ),
);

export const transactionBody: v.GenericSchema<unknown, TransactionBody> = named(
  "Txn",
  v.pipe(
    // Refuse arrays here, because Valibot would accept one as an object without fields.
    v.custom<unknown>((value) => !Array.isArray(value), "must be an object"),
    v.strictObject({
      if: v.optional(v.array(compareSchema), []),
      // oxlint-disable-next-line unicorn/no-thenable -- a list, which nobody takes for a promise
      then: v.optional(v.array(operationSchema), []),
      else: v.optional(v.array(operationSchema), []),
    }),
  ),
);

/** @throws {Problem} if the transaction is too large, is nested too deeply, or could change a key twice. */
export function transactionIn(body: TransactionBody): Transaction {
  const transaction = transactionFrom(body, "");
  const { depth } = sizeOf(transaction);
  if (depth > limits.store.nativeTransactionDepth) {
    throw invalid("txn", `transactions may nest at most ${limits.store.nativeTransactionDepth} deep, not ${depth}`);
  }
  const { compares, operations } = partsOf(transaction);
  const most = limits.store.transactionOperations;
  if (compares > most) throw invalid("if", `a transaction may have at most ${most} comparisons, nested ones included`);
  if (operations > most)
    throw invalid("then", `a transaction may have at most ${most} operations, nested ones included`);
  if (!changesKeyTwice(transaction)) return transaction;
  throw new Problem(
    "duplicate-key",
    "the transaction puts a key twice, or puts and deletes it. An add counts as a put",
  );
}

function partsOf({ compares, success, failure }: Transaction): {
  readonly compares: number;
  readonly operations: number;
} {
  const parts = { compares: compares.length, operations: success.length + failure.length };
  for (const operation of [...success, ...failure]) {
    if (operation.type !== "txn") continue;
    const inner = partsOf(operation.transaction);
    parts.compares += inner.compares;
    parts.operations += inner.operations;
  }
  return parts;
}

const transactionFrom = (body: TransactionBody, at: string): Transaction => ({
  compares: body.if.map((compare, index) => compareFrom(compare, `${at}if.${index}`)),
  success: body.then.map((operation, index) => operationFrom(operation, `${at}then.${index}`)),
  failure: body.else.map((operation, index) => operationFrom(operation, `${at}else.${index}`)),
});

const results = { equal: "equal", notEqual: "not-equal", greater: "greater", less: "less" } as const;

function compareFrom(body: v.InferOutput<typeof compareSchema>, at: string): Compare {
  const range = rangeFrom(body, at);
  const aspect = aspects.find((name) => body[name] !== undefined);
  if (aspect === undefined) throw invalid(at, only(aspects));
  if (body.encoding !== undefined && aspect !== "value") throw invalid(at, "encoding is for values");
  const sides: Readonly<Partial<Record<Relation, Side | undefined>>> = body[aspect] ?? {};
  const relation = relations.find((name) => sides[name] !== undefined);
  const side = relation === undefined ? undefined : sides[relation];
  if (relation === undefined || side === undefined) throw invalid(at, only(relations));
  const path = `${at}.${aspect}.${relation}`;
  return { range, result: results[relation], operand: operandFrom(aspect, side, body.encoding, path) };
}

const numberTypes = { version: "version", created: "create", modified: "mod" } as const;

function operandFrom(aspect: Aspect, side: Side, encoding: "base64" | undefined, at: string): Compare["operand"] {
  switch (aspect) {
    case "value":
      return { type: "value", value: valueFrom(String(side), encoding, at) };
    case "lease":
      return { type: "lease", lease: side === null ? null : leaseFrom(String(side), at) };
    case "version":
    case "created":
    case "modified":
      return { type: numberTypes[aspect], number: Number(side) };
  }
}

function operationFrom(body: OperationBody, at: string): TxnOperation {
  if (body.put !== undefined) return putFrom(body.put, `${at}.put`);
  if (body.delete !== undefined) {
    return { type: "delete", range: rangeFrom(body.delete, `${at}.delete`), previous: body.delete.previous };
  }
  if (body.add !== undefined) return addFrom(body.add, `${at}.add`);
  if (body.get !== undefined) return getFrom(body.get, `${at}.get`);
  if (body.txn !== undefined) return { type: "txn", transaction: transactionFrom(body.txn, `${at}.txn.`) };
  throw invalid(at, only(kinds));
}

function putFrom(body: v.InferOutput<typeof putSchema>, at: string): TxnOperation {
  const { keepValue, keepLease, previous } = body;
  if (keepValue === (body.value !== undefined)) throw invalid(at, "takes either a value or keepValue");
  if (keepValue && body.encoding !== undefined) throw invalid(at, "encoding is for values");
  if (keepLease && body.lease !== undefined) throw invalid(at, "takes either a lease or keepLease");
  const { stored: key } = keyFrom(body.key, body.keyEncoding, `${at}.key`);
  const value = body.value === undefined ? null : valueFrom(body.value, body.encoding, `${at}.value`);
  const lease = body.lease === undefined ? null : leaseFrom(body.lease, `${at}.lease`);
  const keeps = keepLease || body.keepTtl === true;
  return { type: "put", key, value, lease: keeps ? "keep" : lease, previous, ...ttlFrom(body, at) };
}

function getFrom(body: v.InferOutput<typeof getSchema>, at: string): TxnOperation {
  const { limit = 0, keysOnly, countOnly } = body;
  if (countOnly && (keysOnly || limit > 0)) throw invalid(at, "countOnly goes with neither keysOnly nor limit");
  const query = {
    ...allOf(rangeFrom(body, at)),
    limit,
    revision: body.revision === undefined ? null : revision(body.revision),
    sort: { target: sortNames[body.sort], descending: body.order === "descending" },
    keysOnly,
    countOnly,
  };
  return { type: "range", query };
}

type RangeBody = Pick<v.InferOutput<typeof deleteSchema>, "key" | "prefix" | "from" | "to" | "keyEncoding">;

function rangeFrom({ key, prefix, from, to, keyEncoding }: RangeBody, at: string): KeyRange {
  const span = from !== undefined || to !== undefined;
  if ([key !== undefined, prefix !== undefined, span].filter(Boolean).length !== 1) {
    throw invalid(at, "takes a key, a prefix, or a range (from, to)");
  }
  if (key !== undefined) return { key: keyFrom(key, keyEncoding, `${at}.key`).stored, end: null };
  if (prefix !== undefined) {
    const bytes = bytesFrom(prefix, keyEncoding, `${at}.prefix`);
    checkKeySize(bytes, `${at}.prefix: a prefix`);
    return prefixRange(userKey(bytes));
  }
  const range = {
    key: from === undefined ? userRange.key : keyFrom(from, keyEncoding, `${at}.from`).stored,
    end: to === undefined ? userRange.end : keyFrom(to, keyEncoding, `${at}.to`).stored,
  };
  if (range.end > range.key) return range;
  throw invalid(at, "the end of a range must be after its beginning");
}

const putResult = fields({
  put: fields({
    previous: about(
      "The key's entry before the write, or null if the key is new. It is present only if the `put` has `previous`",
      v.optional(v.nullable(entrySchema)),
    ),
  }),
});
const deleteResult = fields({
  delete: fields({
    deleted: about("The number of deleted keys", integer),
    previous: about(
      "The entries of the deleted keys. They are present only if the `delete` has `previous`",
      v.optional(v.array(entrySchema)),
    ),
  }),
});
const addResult = fields({ add: fields({ value: sumField }) });
const getResult = fields({
  get: fields({
    keys: about(
      "The entries of the selected keys. They are absent if the `get` has `countOnly`",
      v.optional(v.array(entrySchema)),
    ),
    count: about("The number of all selected keys, including those that `limit` has cut from `keys`", integer),
    more: about("True if `limit` has cut the list in `keys` short", v.optional(v.boolean())),
  }),
});

type TxnResult =
  | Json<typeof putResult | typeof deleteResult | typeof getResult | typeof addResult>
  | { readonly txn: { readonly succeeded: boolean; readonly results: readonly TxnResult[] } };

export const branchFields = {
  succeeded: about(
    "True if all comparisons held, so that Synod executed the operations in `then`. False if Synod executed the operations in `else`",
    v.boolean(),
  ),
  results: about(
    "The result of each executed operation, in the order of the request",
    v.array(v.lazy((): v.GenericSchema<unknown, TxnResult> => resultSchema)),
  ),
};
const resultSchema: v.GenericSchema<unknown, TxnResult> = named(
  "TxnResult",
  v.union([putResult, deleteResult, getResult, fields({ txn: fields(branchFields) }), addResult]),
);

/** The answers of the operations in the chosen branch, in order, each under its operation's name. */
export const responsesToJson = (
  transaction: Transaction,
  succeeded: boolean,
  responses: readonly TxnResponse[],
): readonly TxnResult[] => {
  const operations = succeeded ? transaction.success : transaction.failure;
  return responses.map((response, index) => responseToJson(operations[index], response));
};

function responseToJson(operation: TxnOperation | undefined, response: TxnResponse): TxnResult {
  const previous = operation !== undefined && "previous" in operation && operation.previous;
  switch (response.type) {
    case "put": {
      const before = response.previous === null ? null : entryJson(response.previous);
      return { put: previous ? { previous: before } : {} };
    }
    case "add":
      return { add: { value: response.value } };
    case "delete": {
      const before = response.previous.map((entry) => entryJson(entry));
      return { delete: { deleted: response.deleted, ...(previous ? { previous: before } : {}) } };
    }
    case "range": {
      const query = operation?.type === "range" ? operation.query : null;
      if (query?.countOnly === true) return { get: { count: response.count } };
      const keys = response.entries.map((entry) => entryJson(entry, query?.keysOnly));
      return { get: { keys, count: response.count, more: response.more } };
    }
    case "txn": {
      const { succeeded } = response;
      const results =
        operation?.type === "txn" ? responsesToJson(operation.transaction, succeeded, response.responses) : [];
      return { txn: { succeeded, results } };
    }
  }
}
