/** Operations on single keys, alone or in a batch, and their results. Sends nothing. */
import { invalid, problem, type SynodError } from "../error.ts";
import type { BatchResultJson } from "../json-types.ts";
import { callRules, checkArgument, is, knownOptions, type CallbackIndex, type Rule } from "../options.ts";
import { Entry, keyFields, valueFields, type Bytes } from "./value.ts";

/** The condition of a write: the key is `absent`, is `present`, or was last changed at this revision. */
export type Condition = "absent" | "present" | { readonly revision: number };

export interface Written {
  readonly revision: number;
  readonly version: number;
}
export interface Deleted {
  /** False: the key did not exist. */
  readonly deleted: boolean;
  readonly revision: number;
}

export interface PutOptions {
  /** Writes only if this holds. Otherwise the call fails with `precondition-failed`. */
  readonly if?: Condition | undefined;
  /** The id of a lease. The key is deleted when the lease ends. */
  readonly lease?: string | undefined;
}
export interface DeleteOptions {
  readonly if?: Condition | undefined;
}

export interface AddOptions {
  /** The lowest sum that is allowed. A lower sum changes nothing. Default: no bound. */
  readonly min?: number | undefined;
  /** The highest sum that is allowed. A higher sum changes nothing. Default: no bound. */
  readonly max?: number | undefined;
  /** The id of a lease. The key is deleted when the lease ends. Default: the key keeps the lease that it has. */
  readonly lease?: string | undefined;
}

/** The options of an add without a bound, whose result is never null. */
export interface Unbounded {
  readonly min?: undefined;
  readonly max?: undefined;
}

/** An operation for `batch`, made by `op`. */
export interface Operation<Result> {
  readonly isWrite: boolean;
  /** The operation as JSON for `POST /batch`. */
  readonly body: object;
  /** @returns the result, or why there is none. */
  readonly resultOf: (json: BatchResultJson) => Result | SynodError;
}

const revisionRule: Rule = ["{ revision }", (value) => is.integer(0)[1]((Object(value) as Partial<Entry>).revision)];
/** Includes `signal`, which an operation ignores, because callers pass the same options to `op` and to `batch`. */
export const deleteRules = { ...callRules, if: is.either(is.oneOf("absent", "present"), revisionRule) } as const;
export const putRules = { ...deleteRules, lease: is.string } as const;

const conditionIn = (condition: Condition | undefined): object =>
  condition === undefined
    ? {}
    : { if: typeof condition === "string" ? condition : { modRevision: condition.revision } };

type ResultWith<Field extends string> = Extract<BatchResultJson, Record<Field, unknown>>;

/** @param read gets the result of an operation that has succeeded. */
const settled =
  <Json, Result>(read: (json: Json) => Result) =>
  (json: BatchResultJson): Result | SynodError =>
    "problem" in json ? problem({ ...json.problem }) : read(json as Json);

const entryIn = settled((found: ResultWith<"modRevision">) => new Entry(found));
const writtenIn = settled(({ revision, version }: ResultWith<"version">) => ({ revision, version }));
const deletedIn = settled(({ deleted, revision }: ResultWith<"deleted">) => ({ deleted, revision }));

/** @param options validated already. */
export const putOperation = (key: Bytes, value: Bytes, options: PutOptions): Operation<Written> => ({
  isWrite: true,
  body: { put: { ...keyFields(key), ...valueFields(value), lease: options.lease, ...conditionIn(options.if) } },
  resultOf: writtenIn,
});

const counterRule = is.integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
export const addRules = { ...callRules, min: counterRule, max: counterRule, lease: is.string } as const;

const sumIn: Operation<number | null>["resultOf"] = (json) => {
  if (!("problem" in json)) return (json as { readonly value: number }).value;
  return json.problem.code === "out-of-bounds" ? null : problem({ ...json.problem });
};

/** @param options validated already. @throws {SynodError} `invalid-argument` */
export function addOperation(key: Bytes, by: number, { min, max, lease }: AddOptions): Operation<number | null> {
  checkArgument("add: the amount", by, counterRule);
  if (min !== undefined && max !== undefined && min > max)
    throw invalid(`add: min (${min}) must not be above max (${max})`);
  return { isWrite: true, body: { add: { ...keyFields(key), by, min, max, lease } }, resultOf: sumIn };
}

export const op = {
  /** Reads one key. To choose a consistency, pass that option to `batch`. */
  get: (key: Bytes, _index?: CallbackIndex): Operation<Entry | null> => {
    return {
      isWrite: false,
      body: { get: keyFields(key) },
      // Creates no error for a missing key, because a stack trace costs more than the rest of the call.
      resultOf: (json) => ("problem" in json && json.problem.code === "key-not-found" ? null : entryIn(json)),
    };
  },
  put: (key: Bytes, value: Bytes, given?: PutOptions): Operation<Written> =>
    putOperation(key, value, knownOptions("op.put", given, putRules)),
  /** Adds to a counter. In a batch, its result is the new value, or null if the sum would pass `min` or `max`. */
  add: (key: Bytes, by: number, given?: AddOptions): Operation<number | null> =>
    addOperation(key, by, knownOptions("op.add", given, addRules)),
  delete: (key: Bytes, given?: DeleteOptions): Operation<Deleted> => {
    const options = knownOptions("op.delete", given, deleteRules);
    return {
      isWrite: true,
      body: { delete: { ...keyFields(key), ...conditionIn(options.if) } },
      resultOf: deletedIn,
    };
  },
} as const;
