/**
 * Caches the entries of recently used wait lists. A wait list has one key for the holder of a lock or election, and one
 * for each waiter. A busy lock leaves many deleted entries in the history, and each read and guarded write would have
 * to skip them all. The cache must be notified of every key that is created or deleted.
 */
import { revision, type ByteString, type Revision } from "../../support/brand.ts";
import { Lru } from "../../support/memory/lru.ts";
import type { Ranges } from "../engine/keys/ranges.ts";
import { prefixRange } from "../shared/transaction.ts";
import type { WaitListStarts } from "./starts.ts";
import { entryKey } from "./wait-list.ts";

/** The limits of the cache: the number of wait lists, and the total length of their keys. */
const mostWaitLists = 1024;
const mostCharacters = 2 * 1024 * 1024;

/** The prefix of the key's wait list, which ends with the only zero byte. Empty for a key without one. */
export const waitListOf = (key: ByteString): string => key.slice(0, key.indexOf("\0") + 1);

export class WaitListEntries {
  readonly #ranges: Ranges;
  readonly #starts: WaitListStarts;
  readonly #waitLists = new Lru<readonly ByteString[]>(mostWaitLists, mostCharacters);

  constructor(ranges: Ranges, starts: WaitListStarts) {
    this.#ranges = ranges;
    this.#starts = starts;
  }

  /** @param current the store's current revision. @returns the keys in order. */
  of(waitList: ByteString, current: Revision): readonly ByteString[] {
    const known = this.#waitLists.get(waitList);
    if (known !== null) return known;
    const keysFrom = (start: ByteString): readonly ByteString[] =>
      Array.from(this.#ranges.each({ ...prefixRange(waitList), key: start }, current, true), ({ key }) => key);
    if (waitListOf(waitList) !== waitList) return keysFrom(waitList);
    const keys = keysFrom(this.#starts.of(waitList));
    this.#starts.advance(waitList, keys[0] ?? entryKey(waitList, revision(current + 1)));
    this.#keep(waitList, keys);
    return keys;
  }

  changed(key: ByteString, exists: boolean): void {
    const known = this.#waitLists.size === 0 ? null : this.#waitLists.get(waitListOf(key));
    if (known === null) return;
    const others = known.filter((other) => other !== key);
    this.#keep(waitListOf(key), exists ? [...others, key].toSorted((a, b) => (a < b ? -1 : 1)) : others);
  }

  #keep(waitList: string, keys: readonly ByteString[]): void {
    this.#waitLists.set(waitList, keys, waitList.length + keys.length * (keys[0]?.length ?? 0));
  }
}
