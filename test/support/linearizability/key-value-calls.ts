/**
 * The calls to Synod's store that the simulator and the chaos runs record, and their partition by key.
 * `key-value-model.ts` defines their meaning.
 * A history omits writes that were reported as `not-applied`. A write with an unknown outcome has the output null. The
 * history must contain every write to the keys that it mentions. Writes to other keys appear as revision gaps.
 */
import type { Call } from "./history.ts";

/** As in `src/store/shared/command.ts`, without brands. */
export type Condition =
  | { readonly type: "always" }
  | { readonly type: "absent" }
  | { readonly type: "present" }
  | { readonly type: "unchanged-since"; readonly modRevision: number };

export type KeyValueInput =
  | { readonly type: "get"; readonly key: string }
  | { readonly type: "put"; readonly key: string; readonly value: string; readonly condition: Condition }
  | { readonly type: "delete"; readonly key: string; readonly condition: Condition }
  /** All keys at once. */
  | { readonly type: "list" }
  /** Several keys under one revision: the first branch if every comparison holds, else the second. */
  | {
      readonly type: "txn";
      readonly compares: readonly Compared[];
      readonly success: readonly Step[];
      readonly failure: readonly Step[];
    };

/** Holds when the key was last changed by that revision; 0: when it is absent. */
export interface Compared {
  readonly key: string;
  readonly modRevision: number;
}

/** No key is changed twice. A get shows what earlier steps of its transaction did. */
export type Step =
  | { readonly type: "get"; readonly key: string }
  | { readonly type: "put"; readonly key: string; readonly value: string }
  | { readonly type: "delete"; readonly key: string };

/** The result of a get in a transaction. An absent key has null and 0. */
export interface GetResult {
  readonly value: string | null;
  readonly modRevision: number;
}

export interface ListedEntry {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
}

/** `revision` is the store revision that a write created or at which a read was served. */
export type KeyValueOutput =
  /** `modRevision` is 0 when the key is absent. */
  | { readonly type: "value"; readonly value: string | null; readonly modRevision: number; readonly revision: number }
  | { readonly type: "put"; readonly revision: number }
  | { readonly type: "deleted"; readonly existed: boolean; readonly revision: number }
  /** Null: the key is absent. */
  | { readonly type: "condition-failed"; readonly modRevision: number | null }
  | { readonly type: "entries"; readonly entries: readonly ListedEntry[]; readonly revision: number }
  /** `revision` is the store revision after the transaction, even if it changed nothing. */
  | {
      readonly type: "txn";
      readonly succeeded: boolean;
      readonly got: readonly GetResult[];
      readonly revision: number;
    };

export type KeyValueCall = Call<KeyValueInput, KeyValueOutput>;

/** Every key that a call names or shows. */
export function keysOf(calls: readonly KeyValueCall[]): readonly string[] {
  const keys = new Set<string>();
  for (const { input, output } of calls) {
    if (input.type === "txn") {
      for (const { key } of [...input.compares, ...input.success, ...input.failure]) keys.add(key);
    } else if (input.type !== "list") keys.add(input.key);
    if (output?.type === "entries") for (const { key } of output.entries) keys.add(key);
  }
  return [...keys].toSorted();
}

/**
 * Splits the history by key. A list counts as a get of every key. If the history is linearizable, so is each part. The
 * converse (locality, Herlihy & Wing 1990) holds for values only. Lists and revisions span all keys, so they need a
 * check of the whole history.
 */
export function partitionByKey(calls: readonly KeyValueCall[]): ReadonlyMap<string, readonly KeyValueCall[]> {
  const parts = new Map<string, KeyValueCall[]>(keysOf(calls).map((key) => [key, []]));
  for (const call of calls) {
    // Transactions cannot be split by key. `checkStore` checks their histories as a whole.
    if (call.input.type === "txn") continue;
    if (call.input.type !== "list") parts.get(call.input.key)?.push(call);
    else for (const [key, part] of parts) part.push(asGet(call, key));
  }
  return parts;
}

function asGet(call: KeyValueCall, key: string): KeyValueCall {
  const input = { type: "get", key } as const;
  if (call.output?.type !== "entries") return { ...call, input };
  const entry = call.output.entries.find((listed) => listed.key === key);
  const { revision } = call.output;
  const { value, modRevision } = entry ?? { value: null, modRevision: 0 };
  return { ...call, input, output: { type: "value", value, modRevision, revision } };
}
