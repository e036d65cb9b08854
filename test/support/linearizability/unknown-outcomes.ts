/**
 * Limits where writes with an unknown outcome can appear in an order. Without this, rejecting a history would take time
 * exponential in their number. `key-value-model.ts` relies on the rules M0 to M3, which are derived at `prepare`. A
 * wrong rule would reject valid histories.
 */
import type { Call } from "./history.ts";
import type { Condition, KeyValueCall, KeyValueInput, KeyValueOutput } from "./key-value-calls.ts";
import { keysOf } from "./key-value-calls.ts";

/** A call, with what matters if its outcome is unknown. */
export interface PreparedInput {
  readonly input: KeyValueInput;
  /** For a put: the revisions under which it can be observed. */
  readonly names: readonly number[];
  /** For a put: whether it may be in the order without being named (M1). */
  readonly mayBeNameless: boolean;
  /** M3: calls with the same text are interchangeable. */
  readonly equals: string;
  /** The index of this call among its interchangeable calls, by start time. */
  readonly turn: number;
}

export type PreparedCall = Call<PreparedInput, KeyValueOutput>;

/**
 * Removes the unknown calls that occur in no minimal order.
 *
 * A minimal order is a valid order with as few unknown calls as possible, so none of them is removable. (A removal
 * leaves a gap in the revisions, which is allowed.) These rules follow:
 *
 * - **M0**: the order has no unknown read, and no unknown write whose condition fails. Both would be removable.
 * - A put is *named* if a call observes its revision before or during the next change of the key: a get, a list, a
 *   failed condition, or a successful write `unchanged-since` that revision. The history then contains the revision,
 *   with the put's value if it was read, and no acknowledged write created it. These candidate revisions are the put's
 *   `names`. If the model assigns a name to a put, it must verify that a call observes it.
 * - **M1**: an unnamed unknown put has a next call N on its key, or it would be removable. N is no read, which would
 *   name the put. N takes effect (M0) under `always` or `present`, because `absent` fails and `unchanged-since` would
 *   name the put. The key was absent before the put, and N is no put under `always`: otherwise the put would be
 *   removable. Neither the previous change nor N is an unknown delete: otherwise the pair would be removable. So N is a
 *   delete that is known to have found the key, or a put under `present`.
 * - **M2**: an unknown delete removes a key whose put is named (otherwise the delete would be the N of M1). It has a
 *   next call N on its key, and N is no effective write under `always`: otherwise the delete would be removable. So N
 *   observes that the key is absent: a get, a list, a failed condition, a put under `absent`, or a delete that found
 *   nothing.
 * - **M3**: unknown puts with the same key, condition and names are interchangeable if none of the names was read,
 *   because their values are never seen. For a put without names, `absent` equals `always` (M1). Unknown deletes with
 *   the same key and condition are interchangeable, and `present` equals `always` (M2). The earliest of such calls can
 *   replace any other, so some minimal order has them in the order of their start times.
 *
 * Values need not be unique. If they are, a put is read under at most one name.
 */
export function prepare(calls: readonly KeyValueCall[]): readonly PreparedCall[] {
  const traces = tracesOf(calls);
  const acknowledged = new Set(calls.map(({ output }) => revisionMade(output)));
  const turns = new Map<string, number>();
  const prepared: PreparedCall[] = [];
  for (const call of calls.toSorted((a, b) => a.calledAt - b.calledAt)) {
    const { input, output } = call;
    if (output !== null) {
      prepared.push({ ...call, input: { input, names: [], mayBeNameless: false, equals: "", turn: 0 } });
      continue;
    }
    // M0.
    if (input.type === "get" || input.type === "list" || input.type === "txn") continue;
    const trace = traces.get(input.key);
    if (trace === undefined) continue;
    const { condition } = input;
    const names = input.type === "put" ? trace.namesFor(input.value).filter((name) => !acknowledged.has(name)) : [];
    const mayBeNameless = input.type === "put" && trace.presenceMatters && mayHold(condition, "absent");
    const mayDelete = input.type === "delete" && trace.absenceMatters && mayHold(condition, "present");
    // M0, M1, M2: the call cannot matter at any position.
    if (names.length === 0 && !mayBeNameless && !mayDelete) continue;
    const value = input.type === "put" && names.some((name) => trace.wasRead(name)) ? input.value : null;
    const kind = names.length === 0 && condition.type !== "unchanged-since" ? null : condition;
    const equals = JSON.stringify([input.key, input.type, kind, names, value]);
    const turn = turns.get(equals) ?? 0;
    turns.set(equals, turn + 1);
    prepared.push({ ...call, input: { input, names, mayBeNameless, equals, turn } });
  }
  return prepared;
}

function mayHold(condition: Condition, when: "absent" | "present"): boolean {
  if (condition.type === "always" || condition.type === when) return true;
  return when === "present" && condition.type === "unchanged-since";
}

function revisionMade(output: KeyValueOutput | null): number | null {
  if (output?.type === "put") return output.revision;
  return output?.type === "deleted" && output.existed ? output.revision : null;
}

/** The observations of one key in the history, apart from the writes' own responses. */
class Trace {
  /** Every revision that a call names, with the values it was read with: none if it was never read. */
  readonly #named = new Map<number, Set<string>>();
  /** M1: a response may depend on the key's presence without naming the put that created it. */
  presenceMatters = false;
  /** M2: a response may depend on the key's absence. */
  absenceMatters = false;

  name(modRevision: number, value: string | null): void {
    const values = this.#named.get(modRevision) ?? new Set();
    if (value !== null) values.add(value);
    this.#named.set(modRevision, values);
  }

  wasRead(name: number): boolean {
    return (this.#named.get(name)?.size ?? 0) > 0;
  }

  namesFor(value: string): readonly number[] {
    const named = [...this.#named].filter(([, values]) => values.size === 0 || values.has(value));
    return named.map(([revision]) => revision).toSorted((a, b) => a - b);
  }
}

function tracesOf(calls: readonly KeyValueCall[]): ReadonlyMap<string, Trace> {
  const traces = new Map(keysOf(calls).map((key) => [key, new Trace()]));
  for (const call of calls) {
    const { input, output } = call;
    if (input.type === "txn") continue;
    if (input.type !== "list") {
      const trace = traces.get(input.key);
      if (trace !== undefined) note(trace, input, output);
      continue;
    }
    if (output?.type !== "entries") continue;
    const listed = new Map(output.entries.map((entry) => [entry.key, entry]));
    for (const [key, trace] of traces) {
      const entry = listed.get(key);
      if (entry === undefined) trace.absenceMatters = true;
      else trace.name(entry.modRevision, entry.value);
    }
  }
  return traces;
}

function note(
  trace: Trace,
  input: Exclude<KeyValueInput, { type: "list" | "txn" }>,
  output: KeyValueOutput | null,
): void {
  const condition = input.type === "get" ? null : input.condition.type;
  if (input.type !== "get" && input.condition.type === "unchanged-since" && output?.type !== "condition-failed") {
    trace.name(input.condition.modRevision, null);
  }
  if (input.type === "put" && condition === "present") trace.presenceMatters = true;
  if (input.type === "put" && condition === "absent") trace.absenceMatters = true;
  if (output?.type === "deleted") {
    if (output.existed) trace.presenceMatters = true;
    else trace.absenceMatters = true;
  }
  if (output?.type === "value") {
    if (output.value === null) trace.absenceMatters = true;
    else trace.name(output.modRevision, output.value);
  }
  if (output?.type === "condition-failed") {
    if (output.modRevision === null) trace.absenceMatters = true;
    else trace.name(output.modRevision, null);
  }
}
