/**
 * Executes transactions. First it evaluates the comparisons. Then it checks the chosen branch as a whole against the
 * state before it. Only then does it change anything, so either all changes are made, under one revision, or none. The
 * size of the answer is bounded before it is read.
 */
import { assert, assertNever } from "../../../support/assert.ts";
import { revision, type ByteString, type LeaseId, type Revision } from "../../../support/brand.ts";
import { utf8 } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import type { AddRefusal, Refusal } from "../../shared/command.ts";
import type { Entry } from "../../shared/entry.ts";
import { allOf, type Ranges } from "../keys/ranges.ts";
import { covers } from "../../shared/transaction.ts";
import type {
  Compare,
  KeyRange,
  RangeQuery,
  Transaction,
  TxnOperation,
  TxnResponse,
} from "../../shared/transaction.ts";
import { sumOf } from "./counters.ts";

export interface StoreView {
  readonly ranges: Ranges;
  unreadable(at: Revision): "compacted" | "future" | null;
  leaseExists(id: LeaseId): boolean;
}

type Compared = Pick<Entry, "version" | "createRevision" | "modRevision" | "lease">;

const absent: Compared = { version: 0, createRevision: revision(0), modRevision: revision(0), lease: null };

/** The size of an entry in an answer besides its key and value: numbers, the lease's id and punctuation. */
const entryBytes = 128;

/** The longest value that an `add` writes. */
const sumBytes = String(Number.MIN_SAFE_INTEGER).length;

function comparesHold({ ranges }: StoreView, at: Revision, compares: readonly Compare[]): boolean {
  return compares.every(({ range, operand, result }) => {
    if (operand.type === "value") {
      // A missing key never matches a value.
      return ranges.count(range, at, 1) > 0 && ranges.allCompare(range, at, orders[result], operand.value);
    }
    let any = false;
    for (const entry of ranges.each(range, at, true)) {
      any = true;
      if (!orderHolds(differenceOf(operand, entry), result)) return false;
    }
    return any || orderHolds(differenceOf(operand, absent), result);
  });
}

const orders = { equal: "=", "not-equal": "<>", greater: ">", less: "<" } as const;

function differenceOf(operand: Exclude<Compare["operand"], { readonly type: "value" }>, found: Compared): number {
  switch (operand.type) {
    case "version":
      return found.version - operand.number;
    case "create":
      return found.createRevision - operand.number;
    case "mod":
      return found.modRevision - operand.number;
    case "lease":
      return compareLeases(found.lease, operand.lease);
    default:
      return assertNever(operand, "operand");
  }
}

function orderHolds(difference: number, result: Compare["result"]): boolean {
  switch (result) {
    case "equal":
      return difference === 0;
    case "not-equal":
      return difference !== 0;
    case "greater":
      return difference > 0;
    case "less":
      return difference < 0;
    default:
      return assertNever(result, "result of a comparison");
  }
}

/** Granted leases have decimal ids, which are compared as numbers. Other ids sort after them. */
function compareLeases(a: LeaseId | null, b: LeaseId | null): number {
  const [left, right] = [a ?? "0", b ?? "0"].map((id) =>
    /^(0|[1-9][0-9]{0,18})$/.test(id) ? id.padStart(19, "0") : `~${id}`,
  );
  if (left === undefined || right === undefined || left === right) return 0;
  return left < right ? -1 : 1;
}

/** A transaction with its chosen branches. As in etcd, even nested comparisons see the state before the transaction. */
export interface ChosenBranch {
  readonly succeeded: boolean;
  readonly steps: readonly ChosenStep[];
}
export type ChosenStep =
  | Exclude<TxnOperation, { readonly type: "txn" }>
  | { readonly type: "txn"; readonly chosen: ChosenBranch };

type Step = Exclude<ChosenStep, { readonly type: "txn" }>;

export function choose(view: StoreView, at: Revision, { compares, success, failure }: Transaction): ChosenBranch {
  const succeeded = comparesHold(view, at, compares);
  const steps = (succeeded ? success : failure).map((one): ChosenStep =>
    one.type === "txn" ? { type: "txn", chosen: choose(view, at, one.transaction) } : one,
  );
  return { succeeded, steps };
}

export function* flat({ steps }: ChosenBranch): Generator<Step> {
  for (const step of steps) {
    if (step.type === "txn") yield* flat(step.chosen);
    else yield step;
  }
}

/** The changes of earlier steps that later steps may read. */
interface Earlier {
  readonly puts: { readonly key: ByteString; readonly bytes: number }[];
  readonly deletes: { readonly range: KeyRange; readonly keys: number }[];
}

/** Upper limits of what the chosen steps do. */
export interface BranchExtent {
  /** The size of their answers in bytes. */
  readonly answered: number;
  /** The number of keys that they delete. */
  readonly deleted: number;
}

/**
 * Checks the chosen steps against the state before them. @returns a refusal, or the upper limits. Values that earlier
 * steps put are added to the size of later answers.
 * @param resultBytes the limit of the answers.
 */
export function check(
  view: StoreView,
  at: Revision,
  chosen: ChosenBranch,
  resultBytes: number,
): Refusal | BranchExtent {
  // An answer with more entries is too large, whatever their size is.
  const mostEntries = Math.ceil(resultBytes / entryBytes) + 1;
  const earlier: Earlier = { puts: [], deletes: [] };
  let [answered, deleted] = [0, 0];
  for (const step of flat(chosen)) {
    const refusal = stepRefused(view, at, step);
    if (refusal !== null) return refusal;
    answered += bytesAnswered(view, at, step, earlier, mostEntries);
    if (answered > resultBytes) return "result-too-large";
    if (step.type === "put") earlier.puts.push({ key: step.key, bytes: bytesPut(view, at, step) });
    if (step.type === "add") earlier.puts.push({ key: step.key, bytes: step.key.length + sumBytes });
    if (step.type !== "delete") continue;
    const keys = view.ranges.count(step.range, at, limits.store.deletedKeys + 1);
    earlier.deletes.push({ range: step.range, keys });
    deleted += keys;
    if (deleted > limits.store.deletedKeys) return "too-many-keys";
  }
  return { answered, deleted };
}

/** V7: the refusal of the first chosen `add` that cannot be applied, or null. No step changes another add's key. */
export function refusedAdd({ ranges }: StoreView, chosen: ChosenBranch): AddRefusal | null {
  for (const step of flat(chosen)) {
    const sum = step.type === "add" ? sumOf(ranges, step) : 0;
    if (typeof sum !== "number") return sum;
  }
  return null;
}

function bytesAnswered(
  { ranges }: StoreView,
  at: Revision,
  step: Step,
  { puts, deletes }: Earlier,
  mostEntries: number,
): number {
  const query = readBy(step);
  if (query === null) return 0;
  const within = puts.filter(({ key }) => covers(query.range, key));
  // Each key that an earlier step deletes or puts may bring one more key within the query's limit.
  const gone = deletes.filter(({ range }) => overlap(range, query.range)).reduce((sum, { keys }) => sum + keys, 0);
  const atMost = query.limit === 0 ? mostEntries : Math.min(query.limit + gone + within.length, mostEntries);
  const { keys, bytes } = ranges.measure(query, query.revision ?? at, atMost);
  return bytes + keys * entryBytes + within.reduce((sum, put) => sum + put.bytes + entryBytes, 0);
}

function bytesPut(
  { ranges }: StoreView,
  at: Revision,
  { key, value }: Extract<Step, { readonly type: "put" }>,
): number {
  return value === null ? ranges.measure(allOf({ key, end: null }), at, 1).bytes : key.length + value.length;
}

/** The range whose entries the step returns, or null. */
function readBy(step: Step): RangeQuery | null {
  if (step.type === "range") return step.query.countOnly ? null : step.query;
  if (step.type === "add" || !step.previous) return null;
  return allOf(step.type === "put" ? { key: step.key, end: null } : step.range);
}

/** True if the ranges may share a key. It may also be true for ranges that only touch. */
const overlap = (a: KeyRange, b: KeyRange): boolean => a.key <= (b.end ?? b.key) && b.key <= (a.end ?? a.key);

function stepRefused(view: StoreView, at: Revision, step: Step): Refusal | null {
  switch (step.type) {
    case "put": {
      if (step.value === null || step.lease === "keep") {
        if (view.ranges.count({ key: step.key, end: null }, at) === 0) return "key-not-found";
      }
      return step.lease === null || step.lease === "keep" || view.leaseExists(step.lease) ? null : "lease-not-found";
    }
    case "add":
      return step.lease === "keep" || view.leaseExists(step.lease) ? null : "lease-not-found";
    case "delete":
      return null;
    case "range":
      return step.query.revision === null ? null : view.unreadable(step.query.revision);
    default:
      return assertNever(step, "step of a transaction");
  }
}

/** The functions through which a transaction changes the store. All its changes have one revision. */
export interface KeyWriter {
  put(step: Extract<TxnOperation, { readonly type: "put" }>): void;
  remove(entry: Entry): void;
}

const unbounded = { limit: Number.MAX_SAFE_INTEGER - 1, maxBytes: Number.MAX_SAFE_INTEGER };

/**
 * Executes the steps after `check` and `refusedAdd` have accepted them.
 * @param at the revision of reads. If there are changes, it is their revision, so later steps see earlier ones.
 * @param writer null for a transaction that only reads.
 */
export function execute(
  view: StoreView,
  at: Revision,
  chosen: ChosenBranch,
  writer: KeyWriter | null,
): readonly TxnResponse[] {
  return chosen.steps.map((step): TxnResponse => {
    switch (step.type) {
      case "put": {
        const [previous = null] = step.previous ? view.ranges.each({ key: step.key, end: null }, at, false) : [];
        writer?.put(step);
        return { type: "put", previous };
      }
      case "add": {
        const value = sumOf(view.ranges, step);
        assert(typeof value === "number", "V7 every add was checked before the first change");
        writer?.put({ ...step, type: "put", value: utf8(String(value)), previous: false });
        return { type: "add", value };
      }
      case "delete": {
        const entries = [...view.ranges.each(step.range, at, !step.previous)];
        for (const entry of entries) writer?.remove(entry);
        return { type: "delete", deleted: entries.length, previous: step.previous ? entries : [] };
      }
      case "range":
        return { type: "range", ...view.ranges.read(step.query, step.query.revision ?? at, unbounded) };
      case "txn":
        return {
          type: "txn",
          succeeded: step.chosen.succeeded,
          responses: execute(view, at, step.chosen, writer),
        };
      default:
        return assertNever(step, "step of a transaction");
    }
  });
}
