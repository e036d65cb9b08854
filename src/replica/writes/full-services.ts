/**
 * Finds a write that would add an instance to a service that has reached its limit (SPEC S33). `quota.ts` refuses it
 * before it enters the log. A replica does not see what its peers are admitting, so the limit is not exact.
 */
import * as keys from "../../services/keys.ts";
import type { InstanceRef, ServiceName } from "../../services/model.ts";
import type { Operation } from "../../store/shared/command.ts";
import { serviceSpace } from "../../store/shared/key-space.ts";
import { prefixRange } from "../../store/shared/transaction.ts";
import type { Store } from "../../store/store.ts";
import type { Revision, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { Lru } from "../../support/memory/lru.ts";

/** The last count of a service's instances. A count passes over all of them, so it is repeated only near the limit. */
interface Count {
  readonly slot: Slot;
  readonly revision: Revision;
  readonly stored: number;
  /** The new instances that this replica has admitted since. */
  admitted: number;
}

/** The most services whose counts are remembered. */
const mostCounts = 256;

const countsByStore = new WeakMap<Store, Lru<Count>>();

function countsOf(store: Store): Lru<Count> {
  return countsByStore.getOrInsertComputed(store, () => new Lru<Count>(mostCounts));
}

function currentCount(store: Store, service: ServiceName): Count {
  const known = countsOf(store).get(service);
  if (known?.slot === store.appliedSlot) return known;

  const { instancesPerService, lookupKeys } = limits.services;
  const range = prefixRange(keys.instancesPrefix(service));
  // Behind too many deleted keys, the lookups of the service are refused until a compaction. Registrations go on.
  const stored = store.countWithin(range, null, instancesPerService, lookupKeys) ?? 0;
  const count = { slot: store.appliedSlot, revision: store.revision, stored, admitted: 0 };
  countsOf(store).set(service, count);
  return count;
}

/** Counts one more instance of the service, unless the service seems to be full. */
function takePlace(store: Store, service: ServiceName): boolean {
  // Each revision since the count may have added an instance through another replica.
  const hasRoom = ({ stored, admitted, revision }: Count): boolean =>
    stored + admitted + (store.revision - revision) < limits.services.instancesPerService;

  const known = countsOf(store).get(service);
  const count = known !== null && hasRoom(known) ? known : currentCount(store, service);
  if (!hasRoom(count)) return false;
  count.admitted += 1;
  return true;
}

function instancesIn(operation: Operation): readonly InstanceRef[] {
  if (operation.type === "atomic") return operation.required.flatMap(instancesIn);
  if (operation.type !== "put" || !operation.key.startsWith(serviceSpace)) return [];
  const key = keys.serviceKeyOf(operation.key);
  return key?.type === "instance" ? [key.ref] : [];
}

const isNew = (store: Store, ref: InstanceRef): boolean => store.get(keys.instanceKey(ref)) === null;

/** Counts the new instances of an operation as admitted. @returns the first one that seems to have no room, or null. */
export function surplusInstance(store: Store, operation: Operation): InstanceRef | null {
  if (store.loading) return null;
  const added = instancesIn(operation).filter((ref) => isNew(store, ref));
  // A command takes one place in each service. With more, it could wait for ever for a service that is not yet full.
  const byService = new Map(added.map((ref) => [ref.service, ref]));
  return [...byService.values()].find(({ service }) => !takePlace(store, service)) ?? null;
}

/** Whether the instance is new, and the stored instances alone fill its service. */
export const hasNoRoom = (store: Store, ref: InstanceRef): boolean =>
  isNew(store, ref) && currentCount(store, ref.service).stored >= limits.services.instancesPerService;
