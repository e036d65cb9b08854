/**
 * Scanner: reads ranges of the registry page by page, and counts what it has read. Each lookup has its own.
 *
 * `each` yields only existing keys, so one read may pass over any number of deleted ones, and exceed the limits of a
 * lookup. `walk` is for a listing that must never fail so. It counts deleted keys too, and can stop among them.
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

  /** The size of all pages that were read. */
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
   * Yields the entries of a range. If a read ends with a deleted key, it also yields that key, with `entry` null, so
   * that a listing can end its page there.
   * @param firstKeys how many keys the first read takes. The number doubles with each read, up to a page, so a
   * caller that needs only the first entries reads few.
   */
  *walk(
    range: KeyRange,
    firstKeys: number = limits.requests.pageKeys,
  ): Generator<{ readonly key: ByteString; readonly entry: Entry | null }, void> {
    let from = range.key;
    for (let maxKeys = firstKeys; ; maxKeys = Math.min(2 * maxKeys, limits.requests.pageKeys)) {
      const stretch = this.#reads.stretch({ key: from, end: range.end }, maxKeys);
      if (stretch === null) return;
      const { entries, last } = stretch;
      for (const { key, value } of entries) this.#bytes += key.length + value.length;
      this.#walkedKeys += stretch.keys;

      for (const entry of entries) yield { key: entry.key, entry };
      if (entries.at(-1)?.key !== last) yield { key: last, entry: null };
      if (!stretch.more) return;
      from = keys.after(last);
    }
  }

  /** The first entry after a key. Costs one seek. */
  next(prefix: ByteString, after: ByteString): Entry | null {
    return this.#page(prefix, after, 1).entries[0] ?? null;
  }

  #page(prefix: ByteString, after: ByteString | null, limit: number = limits.requests.pageKeys): KeyPage {
    const bounds = { limit, maxBytes: limits.requests.pageBytes };
    const page = this.#reads.list({ prefix, ...bounds, ...(after === null ? {} : { after }) });
    assert(page.type === "page", "the current revision is readable");
    for (const { key, value } of page.entries) this.#bytes += key.length + value.length;
    return page;
  }
}
