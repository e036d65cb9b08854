/**
 * Reads ranges of keys for a lookup of services, page by page, and counts what it has read. Each lookup has its own.
 *
 * The problem: a deleted key stays in the store as history, and passing over it costs work. After many instances have
 * come and gone, a range can have very many deleted keys between two live ones. There are two ways to read it:
 * - `each` and `next` skip deleted keys. If these are too many, `bounded-reads.ts` refuses the whole lookup.
 * - `walk` is never refused. Its caller can end its page among deleted keys, and continue there on the next page.
 */
import { assert } from "../support/assert.ts";
import type { ByteString } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { KeyPage } from "../store/engine/keys/listing.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { KeyRange } from "../store/shared/transaction.ts";
import type { RegistryReads } from "./bounded-reads.ts";
import * as keys from "./keys.ts";

export class Scanner {
  readonly #reads: RegistryReads;
  #bytes = 0;
  #walkedKeys = 0;

  constructor(reads: RegistryReads) {
    this.#reads = reads;
  }

  /** The size of all keys and values that were read. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a listing has read so much that it must continue on its next page. */
  get hasReadEnough(): boolean {
    return this.#bytes > limits.services.lookupPageBytes || this.#walkedKeys >= limits.services.lookupPageKeys;
  }

  /** All entries whose keys begin with `prefix` and sort after `afterKey`, read page by page. */
  *each(prefix: ByteString, afterKey: ByteString | null = null): Generator<Entry, void> {
    for (let after = afterKey; ;) {
      const { entries, more } = this.#page(prefix, after);
      yield* entries;
      after = entries.at(-1)?.key ?? null;
      if (!more || after === null) return;
    }
  }

  /**
   * Yields the entries of a range. It reads them in "stretches": runs of a limited number of keys, deleted or not.
   *
   * A stretch may have only deleted keys, and the caller must still get a chance to stop. So if a stretch ends with a
   * deleted key, that key is yielded too, with `entry` null.
   * @param firstStretchKeys small for a caller that needs only the first entries. Each further stretch is twice as
   * long, up to a page.
   */
  *walk(
    range: KeyRange,
    firstStretchKeys: number = limits.requests.pageKeys,
  ): Generator<{ readonly key: ByteString; readonly entry: Entry | null }, void> {
    let from = range.key;
    for (let maxKeys = firstStretchKeys; ; maxKeys = Math.min(2 * maxKeys, limits.requests.pageKeys)) {
      const stretch = this.#reads.stretch({ key: from, end: range.end }, maxKeys);
      if (stretch === null) return;
      const { entries, last: lastKey } = stretch;
      this.#countBytes(entries);
      this.#walkedKeys += stretch.keys;

      for (const entry of entries) yield { key: entry.key, entry };
      const endsWithDeletedKey = entries.at(-1)?.key !== lastKey;
      if (endsWithDeletedKey) yield { key: lastKey, entry: null };

      if (!stretch.more) return;
      from = keys.after(lastKey);
    }
  }

  /** The first entry after a key. */
  next(prefix: ByteString, after: ByteString): Entry | null {
    return this.#page(prefix, after, 1).entries[0] ?? null;
  }

  #page(prefix: ByteString, after: ByteString | null, limit: number = limits.requests.pageKeys): KeyPage {
    const bounds = { limit, maxBytes: limits.requests.pageBytes };
    const page = this.#reads.list({ prefix, ...bounds, ...(after === null ? {} : { after }) });
    assert(page.type === "page", "the current revision is readable");
    this.#countBytes(page.entries);
    return page;
  }

  #countBytes(entries: readonly Entry[]): void {
    for (const { key, value } of entries) this.#bytes += key.length + value.length;
  }
}
