/**
 * Finds out from the history what has changed in ranges of the registry. For a large range that costs less than a pass
 * over its keys, as long as the store has had fewer changes than the range has keys.
 */
import { revision, type Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { Lru } from "../support/memory/lru.ts";
import { onceForEach } from "../support/memory/once-for-each.ts";
import { startOf } from "../store/engine/history/events.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import type { Store } from "../store/store.ts";

/**
 * The changes of these ranges after a revision, oldest first. Deletions are included.
 * @param atMost the changes of the whole store that may be examined.
 * @returns null if there are more, or if the history no longer has them.
 */
export function changesSince(
  store: Pick<Store, "revision" | "events">,
  [range, ...also]: readonly KeyRange[],
  since: Revision,
  atMost: number,
): readonly Entry[] | null {
  if (range === undefined || since === store.revision) return [];
  if (since > store.revision || store.revision - since > atMost) return null;

  const query = { range, also, from: startOf(since + 1), puts: true, deletes: true, previous: false };
  const read = store.events(query, { events: atMost, changes: atMost, bytes: limits.services.lookupPageBytes });
  return read.type === "events" && read.next.revision > store.revision ? read.events.map(({ entry }) => entry) : null;
}

interface KnownRange {
  /** The store's revision at which `lastChange` was right. */
  readonly at: Revision;
  readonly lastChange: Revision;
  /** The keys of the range, when it was last passed over. */
  readonly keys: number;
}

const knownRangesOf = onceForEach<Store, Lru<KnownRange>>(() => new Lru(limits.services.rememberedRanges));

/** Like `Store.lastChange`, but passes over the keys of a large range only if the history cannot tell (SPEC S5). */
export function lastChangeOf(store: Store, range: KeyRange, maxKeys: number): Revision {
  const knownRanges = knownRangesOf(store);
  const name = JSON.stringify([range.key, range.end]);
  const known = knownRanges.get(name);
  const changes = known === null ? null : changesSince(store, [range], known.at, Math.min(known.keys, maxKeys));
  if (known !== null && changes !== null) {
    const lastChange = revision(changes.at(-1)?.modRevision ?? known.lastChange);
    knownRanges.set(name, { at: store.revision, lastChange, keys: known.keys });
    return lastChange;
  }

  const before = store.examined;
  const lastChange = store.lastChange(range, maxKeys);
  const keys = store.examined - before;
  // Above `maxKeys`, the result is only an upper bound.
  if (keys >= limits.services.rememberedRangeKeys && keys <= maxKeys)
    knownRanges.set(name, { at: store.revision, lastChange, keys });
  return lastChange;
}
