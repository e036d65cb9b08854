/**
 * Generates random logs. A draft describes a command relative to the state in which it will run, such as "this key's
 * revision plus one". Comparisons, tokens and compactions therefore succeed about as often as they fail. The reference
 * model supplies the state.
 */
import * as fc from "fast-check";
import type { Batch, Command, Condition, Fence, Operation, Part } from "../../../src/store/shared/command.ts";
import { asTransaction } from "../../../src/store/shared/atomic.ts";
import { changesKeyTwice, prefixRange } from "../../../src/store/shared/transaction.ts";
import type {
  Compare,
  KeyRange,
  RangeQuery,
  Transaction,
  TxnOperation,
} from "../../../src/store/shared/transaction.ts";
import { leaseId, logTime, requestId, revision, type ByteString } from "../../../src/support/brand.ts";
import { batchText, semanticsIn } from "../../support/batch-text.ts";
import { smallLimits, startTime } from "../../support/store/driver.ts";
import { StoreModel } from "./store-model.ts";
import { inOrder } from "./transaction-model.ts";

/** Generates a value in one of `oneIn` cases, and null otherwise. */
const rarely = <T>(arbitrary: fc.Arbitrary<T>, oneIn: number): fc.Arbitrary<T | null> =>
  fc.oneof({ weight: oneIn - 1, arbitrary: fc.constant(null) }, { weight: 1, arbitrary });

/** A value that is computed when the state is known. */
type Late<T> = (state: StoreModel) => T;

/** Most drafts use only a few names, so that commands conflict. */
const key = fc.constantFrom("ka", "kab", "kb", "k\u00ff", "k\u00ff\u00ff", "k\0").map((text) => text as ByteString);
const value = fc.oneof(
  fc.constant(new Uint8Array([7])),
  fc.constant(new Uint8Array(0)),
  fc.uint8Array({ maxLength: 3 }),
);
export const leaseIds = ["L1", "L2", "7"].map(leaseId);
const leaseName = fc.constantFrom(...leaseIds);
const ttlMs = fc.integer({ min: 1, max: 120 });
const lease = fc.record({ id: leaseName, ttlMs });
/** The allowed prefixes of a lease's keys. They cover almost all, some or few keys. */
const prefixes = fc
  .constantFrom(["k", "l"], ["k"], ["ka", "kb"], ["l"])
  .map((list) => list.map((text) => text as ByteString));
const ownLease = fc
  .record({ lease, group: fc.constantFrom("H1", "H1", "H1", "H2", null), within: rarely(prefixes, 4) })
  .map(({ lease, group, within }) => ({
    ...lease,
    ...(group === null ? {} : { group }),
    ...(within === null ? {} : { within }),
  }));
const needs = fc.record({ lease: leaseName, renew: fc.boolean() });
const queue = fc.constantFrom("lq\0", "lr\0").map((text) => text as ByteString);
/** An offset from the exact value. */
const off = fc.constantFrom(0, 0, 0, -1, 1);

export const range: fc.Arbitrary<KeyRange> = fc.oneof(
  { weight: 3, arbitrary: key.map((one) => ({ key: one, end: null })) },
  {
    weight: 3,
    arbitrary: fc.record({
      key,
      end: fc.constantFrom("k", "ka\0", "kb", "kc", "k\u00ff\u00ff", "l").map((end) => end as ByteString),
    }),
  },
  queue.map(prefixRange),
  fc.constant({ key: "\0" as ByteString, end: "\u00ff" as ByteString }),
);

const bound = fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 40 }));

export const rangeQuery: fc.Arbitrary<RangeQuery> = fc.record({
  range,
  limit: fc.integer({ min: 0, max: 2 }),
  revision: fc.constant(null),
  sort: fc.record({
    target: fc.constantFrom("key" as const, "version" as const, "create" as const, "mod" as const, "value" as const),
    descending: fc.boolean(),
  }),
  keysOnly: fc.boolean(),
  countOnly: fc.integer({ min: 0, max: 3 }).map((n) => n === 0),
  minMod: bound,
  maxMod: bound,
  minCreate: bound,
  maxCreate: bound,
});

const pastQuery: fc.Arbitrary<RangeQuery> = fc
  .tuple(rangeQuery, fc.integer({ min: 1, max: 60 }))
  .map(([query, at]) => ({
    ...query,
    revision: revision(at),
  }));

// --- transactions ---

const compare: fc.Arbitrary<Late<Compare>> = fc
  .record({
    range,
    result: fc.constantFrom(
      "equal" as const,
      "equal" as const,
      "not-equal" as const,
      "greater" as const,
      "less" as const,
    ),
    target: fc.constantFrom("version" as const, "create" as const, "mod" as const, "lease" as const, "value" as const),
    off,
    lease: fc.option(leaseName),
    value,
    /** Compare with the key's current state. */
    current: fc.boolean(),
  })
  .map(({ range, result, target, off, lease, value, current }) => (state) => {
    const found = inOrder(state.keys, range)[0]?.[1];
    switch (target) {
      case "version":
        return { range, result, operand: { type: target, number: (found?.version ?? 0) + off } };
      case "create":
        return { range, result, operand: { type: target, number: (found?.created ?? 0) + off } };
      case "mod":
        return { range, result, operand: { type: target, number: (found?.mod ?? 0) + off } };
      case "lease": {
        const there = found?.lease ?? null;
        return { range, result, operand: { type: target, lease: current && there !== null ? leaseId(there) : lease } };
      }
      case "value":
        return {
          range,
          result,
          operand: { type: target, value: current && found !== undefined ? found.value : value },
        };
    }
  });

const rangeStep =
  (query: RangeQuery): Late<TxnOperation> =>
  () => ({ type: "range", query });

const step: fc.Arbitrary<Late<TxnOperation>> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .record({
        type: fc.constant("put" as const),
        key,
        value: fc.option(value, { freq: 6 }),
        lease: fc.oneof({ weight: 4, arbitrary: fc.constant(null) }, leaseName, {
          weight: 1,
          arbitrary: fc.constant("keep" as const),
        }),
        previous: fc.boolean(),
      })
      .map((put) => () => put),
  },
  {
    weight: 2,
    arbitrary: fc
      .record({ type: fc.constant("delete" as const), range, previous: fc.boolean() })
      .map((removal) => () => removal),
  },
  {
    weight: 2,
    arbitrary: fc.oneof({ weight: 15, arbitrary: rangeQuery }, pastQuery).map(rangeStep),
  },
);

const together =
  <T>(late: readonly Late<T>[]): Late<readonly T[]> =>
  (state) =>
    late.map((one) => one(state));

function nested(depth: number): fc.Arbitrary<Late<Transaction>> {
  const inner = nestedStep(depth);
  const steps = fc.array(inner, { maxLength: 3 }).map(together);
  return fc
    .record({ compares: fc.array(compare, { maxLength: 2 }).map(together), success: steps, failure: steps })
    .map(({ compares, success, failure }) => (state) => ({
      compares: compares(state),
      success: success(state),
      failure: failure(state),
    }));
}

function nestedStep(depth: number): fc.Arbitrary<Late<TxnOperation>> {
  if (depth === 0) return step;
  const within = nested(depth - 1).map((late): Late<TxnOperation> => (state) => ({
    type: "txn",
    transaction: late(state),
  }));
  return fc.oneof({ weight: 5, arbitrary: step }, { weight: 2, arbitrary: within });
}

const nothingYet = new StoreModel(smallLimits);

/** The codec rejects transactions that change a key twice. `test/unit/store/engine/transactions/transactions.test.ts` tests that rule. */
const transaction = nested(2).filter((late) => !changesKeyTwice(late(nothingYet)));

/** A read of the current or a past revision, for the transactions at the end of a test. */
const readingStep = fc.oneof(rangeQuery, pastQuery).map((query): TxnOperation => ({ type: "range", query }));
export const readingTransaction: fc.Arbitrary<Late<Transaction>> = fc
  .tuple(fc.array(compare, { maxLength: 2 }), fc.array(readingStep, { maxLength: 3 }), readingStep)
  .map(([compares, success, other]) => (state) => ({
    compares: together(compares)(state),
    success: [...success, { type: "txn", transaction: { compares: [], success: [other], failure: [] } }],
    failure: [other],
  }));

// --- operations ---

const condition: fc.Arbitrary<(key: ByteString) => Late<Condition>> = fc.oneof(
  { weight: 4, arbitrary: fc.constant(() => (): Condition => ({ type: "always" })) },
  fc.constantFrom<Condition>({ type: "absent" }, { type: "present" }).map((one) => () => () => one),
  off.map((off) => (key: ByteString) => (state: StoreModel): Condition => ({
    type: "unchanged-since",
    modRevision: revision(Math.max(1, (state.keys.get(key)?.mod ?? 1) + off)),
  })),
);

const put = fc
  .record({
    key,
    value,
    condition,
    tied: fc.oneof(
      { weight: 3, arbitrary: fc.constant({}) },
      { weight: 3, arbitrary: ownLease.map((one) => ({ lease: one })) },
      { weight: 2, arbitrary: leaseName.map((tie) => ({ tie })) },
    ),
    needs: rarely(needs, 6),
    keepIfEqual: fc.boolean(),
  })
  .map(({ key, value, condition, tied, needs, keepIfEqual }): Late<Part> => (state) => ({
    type: "put",
    key,
    value,
    condition: condition(key)(state),
    ...tied,
    ...(needs === null ? {} : { needs }),
    ...(keepIfEqual ? { keepIfEqual } : {}),
  }));

const remove = fc.record({ key, condition }).map(({ key, condition }): Late<Part> => (state) => ({
  type: "delete",
  key,
  condition: condition(key)(state),
}));

/** E5: limits that are lower than the number of keys of some leases. */
const atMost = fc.constantFrom({}, {}, { atMost: 1 }, { atMost: 2 });

/** An expiry that names the lease's current renewal or a slightly older one. */
const expire = fc
  .record({
    lease: leaseName,
    early: fc.constantFrom(0, 0, 0, 1, 2),
    guard: rarely(
      fc.record({
        percent: fc.constantFrom(1, 40, 60, 100),
        atLeast: fc.constantFrom(1, 1, 2, 3),
        holdTtls: fc.integer({ min: 1, max: 2 }),
      }),
      2,
    ),
    atMost,
  })
  .map(({ lease, early, guard, atMost: part }): Late<Operation> => (state) => {
    const renewal = (state.renewalOf(lease) ?? 1) - early;
    return { type: "expire", lease, renewal: Math.max(1, renewal), ...(guard === null ? {} : { guard }), ...part };
  });

const byLease = fc
  .oneof(
    fc.record({ type: fc.constant("grant" as const), lease: leaseName, ttlMs }),
    fc
      .record({ lease: leaseName, within: rarely(prefixes, 4) })
      .map(({ lease, within }) => ({ type: "renew" as const, lease, ...(within === null ? {} : { within }) })),
    {
      weight: 2,
      arbitrary: fc.record({ lease: leaseName, atMost }).map(({ lease, atMost: part }) => ({
        ...{ type: "revoke" as const, lease },
        ...part,
      })),
    },
  )
  .map(
    (operation): Late<Operation> =>
      () =>
        operation,
  );

/** Usually keeps a few revisions. Sometimes the revision is invalid. */
const compact = fc.integer({ min: -2, max: 12 }).map((back): Late<Operation> => (state) => ({
  type: "compact",
  revision: revision(Math.max(1, state.revision - back)),
}));

const join = fc
  .record({ type: fc.constant("join" as const), waitList: queue, value, lease })
  .map((operation): Late<Operation> => {
    const ifFree = { ttlMs: operation.lease.ttlMs + 1, nonce: operation.lease.id };
    return () => (operation.value.length % 2 === 0 ? { ...operation, ifFree } : operation);
  });

const part: fc.Arbitrary<Late<Part>> = fc.oneof(
  { weight: 5, arbitrary: put },
  { weight: 1, arbitrary: remove },
  {
    weight: 1,
    arbitrary: transaction.map((late): Late<Part> => (state) => ({ type: "txn", transaction: late(state) })),
  },
);

/** Keeps only the first part that changes each key, because the codec rejects a second change. */
const several = fc
  .record({ count: fc.integer({ min: 1, max: 3 }), parts: fc.array(part, { minLength: 2, maxLength: 5 }) })
  .map(({ count, parts }): Late<Operation> => (state) => {
    const taken: Part[] = [];
    for (const late of parts) {
      const one = late(state);
      if (!changesKeyTwice(asTransaction([...taken, one]))) taken.push(one);
    }
    return { type: "atomic", required: taken.slice(0, count), optional: taken.slice(count) };
  });

const operation: fc.Arbitrary<Late<Operation>> = fc.oneof(
  { weight: 5, arbitrary: several },
  { weight: 6, arbitrary: put },
  { weight: 2, arbitrary: remove },
  { weight: 5, arbitrary: expire },
  {
    weight: 5,
    arbitrary: transaction.map((late): Late<Operation> => (state) => ({ type: "txn", transaction: late(state) })),
  },
  { weight: 4, arbitrary: byLease },
  { weight: 2, arbitrary: compact },
  { weight: 3, arbitrary: join },
);

/** The token of the queue's first entry, or one that is off by one. */
const guard: fc.Arbitrary<Late<Fence>> = fc.tuple(queue, off).map(([queue, off]) => (state) => ({
  key: queue,
  token: revision(Math.max(1, (inOrder(state.keys, prefixRange(queue))[0]?.[1].created ?? 1) + off)),
}));

// --- logs ---

/** A command whose deadline is still relative to its batch's stamp. */
const draft = fc.record({
  // Most ids are new, because a command with a known id changes nothing.
  id: rarely(fc.integer({ min: 1, max: 6 }), 4),
  ahead: fc.integer({ min: -10, max: 400 }),
  /** Separate ids for deadlines that are too far ahead at first and become valid as log time advances. */
  far: rarely(fc.integer({ min: 1, max: 3 }), 20),
  fingerprint: rarely(fc.constantFrom("one", "other"), 4),
  order: rarely(fc.record({ session: fc.constantFrom("s1", "s2"), sequence: fc.integer({ min: 1, max: 3 }) }), 6),
  guard: rarely(guard, 6),
  operation,
});
const draftBatch = fc.record({
  stepMs: fc.integer({ min: -20, max: 150 }),
  drafts: fc.array(draft, { maxLength: 4, size: "max" }),
});
export const draftLog = fc.array(draftBatch, { minLength: 1, maxLength: 40, size: "max" });

export type DraftLog = typeof draftLog extends fc.Arbitrary<infer Log> ? Log : never;

/** Yields the batches of a log, each built for the state of `model` at that point. */
export function* batchesOf(log: DraftLog, model: StoreModel): Generator<Batch> {
  let now = startTime;
  let fresh = 0;
  for (const { stepMs, drafts } of log) {
    now += stepMs;
    const commands = drafts.map(({ id, ahead, far, fingerprint, order, guard, operation }): Command => {
      fresh += 1;
      const near = { id: id === null ? `fresh-${fresh}` : `id-${id}`, deadline: now + ahead };
      const drawn = far === null ? near : { id: `far-${far}`, deadline: now + smallLimits.deadlineAheadMs + ahead };
      return {
        id: requestId(drawn.id),
        deadline: logTime(drawn.deadline),
        ...(fingerprint === null ? {} : { fingerprint }),
        // No stored outcome here is a temporary rejection, so `again` must have no effect (X6).
        ...(id !== null && ahead % 2 === 0 ? { again: true } : {}),
        ...(order === null ? {} : { order }),
        ...(guard === null ? {} : { guard: guard(model) }),
        operation: operation(model),
      };
    });
    yield { semantics: semanticsIn(commands), stamp: logTime(now), commands };
  }
}

export const textOf = (batch: Batch): string => batchText(batch);

/** The whole log as text, for tests that have no other use for the oracle. */
export function textsOf(log: DraftLog): readonly string[] {
  const model = new StoreModel(smallLimits);
  const texts: string[] = [];
  for (const batch of batchesOf(log, model)) {
    texts.push(textOf(batch));
    model.apply(batch);
  }
  return texts;
}
