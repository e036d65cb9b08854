/**
 * Decodes the stored states (status and output) of health checks, and pairs each check of an instance with its state.
 * An instance's record lists its checks. Each state has a key of its own, which may be missing. Pure.
 */
import type { Entry } from "../../store/shared/entry.ts";
import { maintenance, revisionsOf, type Revisions, type StoredState } from "../health.ts";
import * as keys from "../keys.ts";
import type { CheckDefinition, InstanceRef } from "../model.ts";
import { decodeState, type StoredRecord } from "../records.ts";

export interface StoredCheck {
  readonly definition: CheckDefinition;
  /** A check without a state is critical. For a ttl check, `viewOf` then gives the output "TTL expired". */
  readonly state: StoredState | undefined;
}

export interface InstanceState extends StoredState {
  /** True if the key is under the instance's lease. The state then does not expire while the instance exists. */
  readonly lastsWithInstance: boolean;
}

export function stateIn(entry: Entry): StoredState | null {
  const state = decodeState(entry.value);
  return state === null ? null : { ...state, ...revisionsOf(entry) };
}

export function instanceStateIn(entry: Entry, ref: InstanceRef): InstanceState | null {
  const state = stateIn(entry);
  return state === null ? null : { ...state, lastsWithInstance: entry.lease === keys.instanceLease(ref) };
}

/**
 * The registered checks of an instance with their states, and one more check while the instance is in maintenance.
 * @param states the instance's states, by the names of their checks.
 */
export function checksWithStates(
  ref: InstanceRef,
  { record, storesExpiry }: StoredRecord,
  instanceRevisions: Revisions,
  states: ReadonlyMap<string, InstanceState>,
): readonly StoredCheck[] {
  const checks = record.checks.map((definition): StoredCheck => {
    const found = states.get(definition.check);
    const state = found === undefined || isLeftFromOtherKind(found, definition) ? undefined : found;

    const hasNoKeyUntilFirstReport = definition.kind === "ttl" && storesExpiry;
    return { definition, state: hasNoKeyUntilFirstReport ? asIfStoredAtRegistration(state, instanceRevisions) : state };
  });

  const definition = maintenance(ref.instance);
  const state = states.get(definition.check);
  return state === undefined ? checks : [...checks, { definition, state }];
}

/**
 * A ttl check is stored in one of two forms, which the flag `storesExpiry` of its instance tells apart:
 *
 * | `storesExpiry`                     | The key is created    | An expiry        | A missing key means |
 * | ---------------------------------- | --------------------- | ---------------- | ------------------- |
 * | false: Consul's API, semantics 1   | with the instance     | deletes the key  | expired             |
 * | true: Synod's API, to save a row   | by the first report*  | rewrites the key | not reported yet    |
 *
 * (*) Or with the instance, if the first state is not critical or has an output.
 *
 * This function makes the second form look like the first, so that no later code needs to know of both.
 */
function asIfStoredAtRegistration(state: StoredState | undefined, instance: Revisions): StoredState {
  const { createRevision, modRevision } = instance;
  if (state === undefined) return { status: "critical", output: "", createRevision, modRevision };
  return { status: state.status, output: state.output, createRevision, modRevision: state.modRevision };
}

/**
 * A check can be registered again under the same name with another kind, such as ttl in place of http. A state of the
 * former kind must not count for it (SPEC S8). The state's lease reveals this: only the states of ttl checks expire.
 */
export function isLeftFromOtherKind({ status, lastsWithInstance }: InstanceState, { kind }: CheckDefinition): boolean {
  if (kind !== "ttl") return !lastsWithInstance;
  // A critical state of a ttl check need not expire, because an expiry would make the check critical too.
  return lastsWithInstance && status !== "critical";
}
