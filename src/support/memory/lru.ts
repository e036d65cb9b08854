import { assert } from "../assert.ts";

/** A cache that evicts the least recently used entry. Limited in entries and in total weight. Entries do not expire. */
export class Lru<Value> {
  readonly #maxEntries: number;
  readonly #maxWeight: number;
  readonly #onGrowth: () => void;
  readonly #entries = new Map<string, { readonly value: Value; readonly weight: number }>();
  #weight = 0;
  /** The key that was set or read last. */
  #newest: string | null = null;
  /**
   * Stands before the oldest key. A new iterator would first skip all evicted entries of the map. This one is dropped
   * when another entry is removed, because a resting iterator keeps all earlier tables of its map in memory.
   */
  #oldest: Iterator<string, undefined> | null = null;

  /** @param onGrowth is called after an entry was stored. It may shrink the cache. */
  constructor(most: number, mostWeight = Infinity, onGrowth: () => void = () => undefined) {
    this.#maxEntries = most;
    this.#maxWeight = mostWeight;
    this.#onGrowth = onGrowth;
  }

  get weight(): number {
    return this.#weight;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): Value | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    if (key === this.#newest) return entry.value;
    // A map keeps the order of insertion: the entry used last is moved to the end.
    this.#oldest = null;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    this.#newest = key;
    return entry.value;
  }

  /** @param weight the share of the entry in the total weight. An entry above the limit is not stored. */
  set(key: string, value: Value, weight = 1): void {
    this.delete(key);
    if (weight > this.#maxWeight) return;
    this.#entries.set(key, { value, weight });
    this.#newest = key;
    this.#weight += weight;
    while (this.#entries.size > this.#maxEntries) this.#evictOldest();
    this.shrinkTo(this.#maxWeight);
    this.#onGrowth();
  }

  /** Evicts entries until the rest weighs at most `weight`. */
  shrinkTo(weight: number): void {
    while (this.#weight > weight && this.#entries.size > 0) this.#evictOldest();
  }

  #evictOldest(): void {
    const { value: key } = (this.#oldest ??= this.#entries.keys()).next();
    assert(key !== undefined, "the iterator has passed only evicted keys");
    this.#remove(key);
  }

  delete(key: string): void {
    if (this.#remove(key)) this.#oldest = null;
  }

  #remove(key: string): boolean {
    this.#weight -= this.#entries.get(key)?.weight ?? 0;
    return this.#entries.delete(key);
  }
}
