/**
 * Reads the instances of a service from the store.
 *
 * An instance is spread over several keys: one has its record, with the definitions of its checks, and others have the
 * states (latest results) of those checks. The decoder joins them into a `StoredInstance`. That depends on no node and
 * on no other service, so `cache.ts` can keep it while they change. `reader.ts` adds the health, which needs both.
 *
 * Never reads a clock: whether a lease has ended is known from the log.
 */
import type { ByteString, LeaseId } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Entry } from "../store/shared/entry.ts";
import { LimitExceeded, type RegistryReads } from "./bounded-reads.ts";
import { checksWithStates, instanceStateIn, type InstanceState, type StoredCheck } from "./checks/stored-states.ts";
import { revisionsOf, type Revisions } from "./health.ts";
import * as keys from "./keys.ts";
import type { InstanceName, InstanceRecord, InstanceRef, NodeName, ServiceName } from "./model.ts";
import { decodeStored, type StoredRecord } from "./records.ts";
import type { Scanner } from "./scanner.ts";

export interface StoredInstance {
  readonly ref: InstanceRef;
  readonly record: InstanceRecord;
  readonly revisions: Revisions;
  readonly checks: readonly StoredCheck[];
  /**
   * When most instances of a region stop renewing their leases at once, the network is the likely cause. The store then
   * keeps their expired leases for a while, as "suspect" (SPEC H1). True if the instance or one of its states has one.
   */
  readonly suspect: boolean;
  /** The size of its keys and their values. */
  readonly bytes: number;
}

export class InstanceDecoder {
  readonly #reads: RegistryReads;
  readonly #scanner: Scanner;

  constructor(reads: RegistryReads, scanner: Scanner) {
    this.#reads = reads;
    this.#scanner = scanner;
  }

  /** All instances of a service, in the order of their names. @throws {LimitExceeded} if they are too many. */
  allOf(service: ServiceName): readonly StoredInstance[] {
    const statesById = new Map<string, Map<string, InstanceState>>();
    const idsWithSuspectState = new Set<string>();
    const stateBytesById = new Map<string, number>();
    const instances: StoredInstance[] = [];

    // The keys of all states sort before those of the records. So one pass first collects the states, and then meets
    // each record with its states at hand.
    for (const entry of this.#scanner.each(keys.serviceRange(service).key)) {
      const key = keys.serviceKeyOf(entry.key);
      if (key === null) continue;
      const { ref } = key;
      const id = `${ref.node}\0${ref.instance}`;

      if (key.type === "state") {
        const state = instanceStateIn(entry, ref);
        if (state === null) continue;
        statesById.getOrInsertComputed(id, () => new Map()).set(key.check, state);
        stateBytesById.set(id, (stateBytesById.get(id) ?? 0) + sizeOf(entry));
        if (this.#hasSuspectLeaseOfItsOwn(entry, ref)) idsWithSuspectState.add(id);
      } else {
        const stored = decodeStored(entry.value);
        if (stored === null) continue;
        const checks = checksWithStates(ref, stored, entry, statesById.get(id) ?? noStates);
        const suspect = idsWithSuspectState.has(id) || this.#isSuspect(keys.instanceLease(ref));
        const bytes = sizeOf(entry) + (stateBytesById.get(id) ?? 0);
        instances.push({ ref, record: stored.record, revisions: revisionsOf(entry), checks, suspect, bytes });
        if (instances.length > limits.services.lookupInstances) throw new LimitExceeded();
      }
    }
    return instances;
  }

  /**
   * Like `allOf`, but decodes only the changed instances.
   * @param known an earlier result. @param changed the instances whose keys have changed since.
   */
  updated(known: readonly StoredInstance[], changed: readonly InstanceRef[]): readonly StoredInstance[] {
    const instances = [...known];
    const changedByKey = new Map(changed.map((ref) => [keys.instanceKey(ref), ref]));
    for (const [key, ref] of changedByKey) {
      const at = positionOf(instances, key);
      const old = instances[at];
      const wasKnown = old !== undefined && keys.instanceKey(old.ref) === key;
      const current = this.#read(ref);

      if (wasKnown && current !== null) instances[at] = current;
      else if (wasKnown) instances.splice(at, 1);
      else if (current !== null) instances.splice(at, 0, current);
    }
    if (instances.length > limits.services.lookupInstances) throw new LimitExceeded();
    return instances;
  }

  /** One instance of any service. */
  find(node: NodeName, instance: InstanceName): StoredInstance | null {
    const ref = this.#refByLease(node, instance);
    return ref === null ? null : this.#read(ref);
  }

  #read(ref: InstanceRef): StoredInstance | null {
    const entry = this.#reads.get(keys.instanceKey(ref));
    const stored = entry === null ? null : decodeStored(entry.value);
    return entry === null || stored === null ? null : this.#withStates(ref, stored, entry);
  }

  /** The instance of one entry. Null if the entry holds no instance, or if `isWanted` rejects its record. */
  fromEntry(entry: Entry, isWanted: (record: InstanceRecord) => boolean): StoredInstance | null {
    const stored = decodeStored(entry.value);
    if (stored === null || !isWanted(stored.record)) return null;

    const ref = keys.serviceKeyOf(entry.key)?.ref;
    return ref === undefined ? null : this.#withStates(ref, stored, entry);
  }

  /**
   * Finds an instance whose service is unknown. Its key begins with the service's name, but the id of its lease needs
   * only the node and the instance. So the keys under that lease lead to it.
   */
  #refByLease(node: NodeName, instance: InstanceName): InstanceRef | null {
    // The lease also holds keys that name no service. They sort before all services, so the search begins after them.
    const [key] = this.#reads.leaseKeys(keys.instanceLease({ node, instance }), 1, keys.allServices.key);
    return key === undefined ? null : (keys.serviceKeyOf(key)?.ref ?? null);
  }

  /** Completes one record with the states of its checks, which it reads from the store. */
  #withStates(ref: InstanceRef, stored: StoredRecord, instanceEntry: Entry): StoredInstance {
    const states = new Map<string, InstanceState>();
    let suspect = this.#isSuspect(keys.instanceLease(ref));
    let bytes = sizeOf(instanceEntry);
    for (const entry of this.#scanner.each(keys.statesRange(ref).key)) {
      const key = keys.serviceKeyOf(entry.key);
      if (key?.type !== "state") continue;
      const state = instanceStateIn(entry, key.ref);
      if (state === null) continue;
      states.set(key.check, state);
      bytes += sizeOf(entry);
      suspect ||= this.#hasSuspectLeaseOfItsOwn(entry, ref);
    }

    const checks = checksWithStates(ref, stored, instanceEntry, states);
    return { ref, record: stored.record, revisions: revisionsOf(instanceEntry), checks, suspect, bytes };
  }

  /** A state may have another lease than its instance, so that it can expire by itself. */
  #hasSuspectLeaseOfItsOwn({ lease }: Entry, ref: InstanceRef): boolean {
    return lease !== null && lease !== keys.instanceLease(ref) && this.#isSuspect(lease);
  }

  #isSuspect(lease: LeaseId): boolean {
    return (this.#reads.lease(lease)?.heldUntil ?? null) !== null;
  }
}

const sizeOf = ({ key, value }: Entry): number => key.length + value.length;

/** The position of the first instance whose key is not below `key`. */
function positionOf(instances: readonly StoredInstance[], key: ByteString): number {
  let [low, high] = [0, instances.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const instance = instances[middle];
    if (instance !== undefined && keys.instanceKey(instance.ref) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

const noStates: ReadonlyMap<string, InstanceState> = new Map();
