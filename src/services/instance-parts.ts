/** The writes and deletions ("parts") that register one instance with its checks (SPEC S8). Pure. */
import type { Fallback, OwnLease, Part, Parts } from "../store/shared/command.ts";
import type { Entry } from "../store/shared/entry.ts";
import { dueFallbacks } from "../store/commands/record-match.ts";
import type { ByteString } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { tiedToOwnLease } from "./checks/states.ts";
import { hasSameCheck } from "./earlier-results.ts";
import * as keys from "./keys.ts";
import type { CheckDefinition, CheckState, InstanceRef, InstanceRecord, Registration } from "./model.ts";
import { always, asRead, deleteKey, deleteUnlisted, put, remove, stillAbsent, txn, unindex } from "./parts.ts";
import * as records from "./records.ts";
import { pinOf } from "./health.ts";

/** The stored data that a registration's command is computed from. */
export interface Basis {
  /** Returns a key's entry as it was read before the command was built. */
  readonly stored: (key: ByteString) => Entry | null;
  /**
   * True: the command is refused if a key that it depends on has changed since it was read. False: it is refused only
   * if it copies stored settings, and the store decides which checks keep their states when it applies the command.
   */
  readonly isStrict: boolean;
}

export interface InstanceParts {
  readonly parts: Parts;
  /** Each reset gives a check its initial state, unless the stored record has the same check. */
  readonly resets: readonly Fallback[];
  /** The resets that apply to the record as it was read. */
  readonly due: readonly Fallback[];
  /** True if the command is refused when the record has changed since it was read. */
  readonly isPinned: boolean;
}

export const critical: CheckState = { status: "critical", output: "" };

export function storedRecord(stored: Basis["stored"], ref: InstanceRef): InstanceRecord | null {
  const entry = stored(keys.instanceKey(ref));
  return entry === null ? null : records.decodeInstance(entry.value);
}

/** Whether a stored ttl check gets another ttl or region. Only then does the command depend on the check's state. */
export function isRetimed(before: InstanceRecord | null, record: InstanceRecord, check: CheckDefinition): boolean {
  const old = before?.checks.find((each) => each.check === check.check);
  if (check.kind !== "ttl" || old?.kind !== "ttl") return false;
  return old.ttlMs !== check.ttlMs || before?.region !== record.region;
}

/** @param storesExpiry true if a ttl check that expires leaves a stored critical state. */
export function instanceParts(
  registration: Registration,
  { stored, isStrict }: Basis,
  storesExpiry: boolean,
): InstanceParts {
  const { ref, record, initial, indexed, stated = [] } = registration;
  const [key, before, lease] = [keys.instanceKey(ref), storedRecord(stored, ref), leaseOf(ref, record)];
  const isPinned = isStrict || registration.keepsChecks === true;
  const withInstance = { lease, needs: { lease: lease.id, renew: false } };

  const firstState = (check: CheckDefinition): Fallback["part"] => {
    const [stateKey, state] = [keys.stateKey(ref, check.check), initial[check.check] ?? critical];
    const isDefault = state.status === "critical" && state.output === "" && (check.kind !== "ttl" || storesExpiry);
    if (isDefault || (check.kind === "alias" && pinOf(state) === null)) return remove(stateKey);
    const isAlive = check.kind === "ttl" && state.status !== "critical";
    const tie = isAlive ? tiedToOwnLease(ref, record, check, false) : withInstance;
    return { ...put(stateKey, records.encodeState(state)), ...tie };
  };
  const others = record.checks.filter(({ check }) => !stated.includes(check));
  const resets = others.map((check) => ({ unless: hasSameCheck(ref, record, check), part: firstState(check) }));
  const due = dueFallbacks(resets, (of) => stored(of)?.value);
  // A check without a stored state gets its initial state. A ttl check does not, because its state may have expired.
  const unreported = whereAbsent(others.filter(({ kind }) => kind !== "ttl").map(firstState));

  // A lease gets its ttl and its group from a put, so a live state is written again when one of them changes. An
  // expired or missing state must stay as it was read, because a heartbeat in between would get the old ttl.
  const retimed = others.flatMap((check): readonly Part[] => {
    const stateKey = keys.stateKey(ref, check.check);
    if (check.kind !== "ttl" || !isRetimed(before, record, check)) return [];
    if (due.some(({ part }) => part.key === stateKey)) return [];
    const entry = stored(stateKey);
    const isLive = entry !== null && entry.lease !== lease.id;
    if (!isLive && !isStrict) return [];
    if (entry === null) return [stillAbsent(stateKey)];
    const tie = isLive ? tiedToOwnLease(ref, record, check, false) : withInstance;
    return [{ ...put(entry.key, entry.value, asRead(entry)), ...tie }];
  });

  const dropped = (before?.checks ?? []).filter(({ check }) => !record.checks.some((each) => each.check === check));
  const required: Part[] = [
    { ...put(key, records.encodeInstance(record, storesExpiry), isPinned ? asRead(stored(key)) : always), lease },
    ...record.checks
      .filter(({ check }) => indexed && !keys.isOwnCheck(ref.instance, check))
      .map(({ check }) => ({ ...put(keys.checkIndexKey(ref.node, check), keys.indexValue(ref)), ...withInstance })),
    ...record.checks.filter(({ check }) => stated.includes(check)).map(firstState),
    ...dropped.map(({ check }) => txn([], [deleteKey(keys.stateKey(ref, check)), ...unindex(ref, [check])])),
    ...(isPinned ? [] : [deleteUnlisted(ref, record.checks)]),
    ...(isStrict ? retimed : []),
  ];
  const parts = { required, optional: [...unreported, ...(isStrict ? [] : retimed)] };
  return { parts, resets, due, isPinned };
}

/** The puts among these first states, each on the condition that its check has no state yet. */
const whereAbsent = (states: readonly Fallback["part"][]): readonly Part[] =>
  states.flatMap((part) => (part.type === "put" ? [{ ...part, condition: asRead(null) }] : []));

/** The time to live of instances without a ttl. They have a lease too, so that all of their keys are deleted together. */
const unlimitedMs = limits.store.leaseSecondsMax * 1000;

/** How long an instance is kept without a renewal, in ms. */
function lifeMs({ ttlMs, checks }: InstanceRecord): number {
  if (ttlMs !== null) return ttlMs;
  const ends = checks.map((check) =>
    check.kind === "ttl" && check.deregisterAfterMs !== null ? check.ttlMs + check.deregisterAfterMs : unlimitedMs,
  );
  return Math.min(unlimitedMs, ...ends);
}

/**
 * The instance's lease. Leases of a group are kept for a while if most of them expire at once (H1). Only leases that
 * can end join a group, because the others would keep that share from being reached.
 */
function leaseOf(ref: InstanceRef, record: InstanceRecord): OwnLease {
  const ttlMs = lifeMs(record);
  const group = ttlMs === unlimitedMs ? {} : { group: record.region };
  return { id: keys.instanceLease(ref), ttlMs, ...group, within: keys.leaseKeyPrefixes(ref.service) };
}
