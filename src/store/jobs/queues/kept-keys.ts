/**
 * A busy queue deletes a done job after seconds, because it keeps only a number of them. A repeated request would then run
 * the job again. So the job's deduplication key stays taken for a day, and likewise that of a run (SPEC J98).
 * Must be deterministic (SPEC L3).
 */
import type { ByteString } from "../../../support/brand.ts";
import { Hash } from "../../../support/hash.ts";
import { isList } from "../../../support/json/json-shape.ts";
import { limits } from "../../../support/limits.ts";
import { keptKeyText, listKeptKey, rowOfKept, unlistKeptKey, type KeptKey } from "../storage/kept-key.ts";
import type { JobOrder } from "../storage/order.ts";
import type { BulkChange, QueueState } from "../storage/record.ts";

/** The part of `JobWork` that this file needs. Importing `work.ts` would be a cycle. */
interface KeyWork {
  readonly now: number;
  readonly hasRulesOf0150: boolean;
  readonly isSpent: boolean;
  readonly order: JobOrder;
  readonly comparable: (json: string) => unknown;
  put(key: ByteString, value: string): void;
  delete(key: ByteString): void;
}

/**
 * The end of the key of a done job or run that is deleted now. Null: the key becomes free at once.
 * @param retainedUntil when the key would have become free if the job or run had stayed.
 */
export function endOfKeptKey(work: KeyWork, retainedUntil: number): number | null {
  if (keepsNoKeyInOlderLog(work)) return null;
  return retainedUntil > work.now ? Math.min(work.now + limits.jobs.keptKeysMs, retainedUntil) : null;
}

export function keepKey(work: KeyWork, key: ByteString, kept: KeptKey): void {
  work.put(key, keptKeyText(kept));
  listKeptKey(work.order, key, kept.until);
}

export function freeKey(work: KeyWork, key: ByteString, until: number): void {
  work.delete(key);
  unlistKeptKey(work.order, key, until);
}

/** Deletes some of the owner's kept keys that end by the time `upTo`. @returns true if none of them is left. */
export function freeKeys(work: KeyWork, owner: string, upTo: number): boolean {
  for (let freed = 0; ; freed += 1) {
    const first = work.order.first(owner, "keptKeys");
    if (first === null || first.rank > upTo) return true;
    if (freed === limits.jobs.keptKeysAtOnce || work.isSpent) return false;
    freeKey(work, rowOfKept(owner, first.name), first.rank);
  }
}

/** Deleting the done jobs of a queue frees their keys, so it also frees those of the jobs that are gone already. */
export const freesKeptKeys = ({ action, state }: BulkChange): boolean =>
  action === "delete" && (state === "done" || state === "all");

/** True while a bulk change deletes the queue's kept keys. They count as free, and the queue keeps no further one. */
export const isFreeingKeys = ({ bulk }: QueueState): boolean => bulk.some(freesKeptKeys);

/** Equal for two jobs or runs that count as the same request. As in `sameJson`, the order of fields does not count. */
export function digestOf(
  work: KeyWork,
  json: string,
  { group, priority }: { readonly group: string; readonly priority: number },
): string {
  const hash = new Hash();
  hash.add(group, priority);

  const values = [work.comparable(json)];
  // The loop also visits the values that it adds.
  for (const value of values) {
    if (typeof value !== "object" || value === null) hash.add(typeof value, String(value));
    else if (isList(value)) {
      hash.add("list", value.length);
      for (const element of value) values.push(element);
    } else {
      const names = Object.keys(value).toSorted();
      hash.add("fields", JSON.stringify(names));
      for (const name of names) values.push(Reflect.get(value, name));
    }
  }
  return hash.hex();
}

// --- logs from before 0.15.0, which must replay as they did then ---

/** Before 0.15.0, a key became free as soon as its job or run was deleted. */
const keepsNoKeyInOlderLog = (work: KeyWork): boolean => !work.hasRulesOf0150;
