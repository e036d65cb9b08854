/** A cache that evicts the least recently used entry. Limited in entries and in total weight. Entries do not expire. */
export class Lru<Value> {
  readonly #maxEntries: number;
  readonly #maxWeight: number;
  readonly #onGrowth: () => void;
  readonly #entries = new Map<string, { readonly value: Value; readonly weight: number }>();
  #weight = 0;
  /** The key that was set or read last. */
  #newest: string | null = null;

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
    this.#evictExcess();
    this.#onGrowth();
  }

  #evictExcess(): void {
    // Return before creating an iterator, which is slow because it first skips all deleted entries of the map.
    if (this.#fits()) return;
    for (const oldest of this.#entries.keys()) {
      this.delete(oldest);
      if (this.#fits()) return;
    }
  }

  /** Evicts entries until the rest weighs at most `weight`. */
  shrinkTo(weight: number): void {
    if (this.#weight <= weight) return;
    for (const oldest of this.#entries.keys()) {
      this.delete(oldest);
      if (this.#weight <= weight) return;
    }
  }

  #fits(): boolean {
    return this.#entries.size <= this.#maxEntries && this.#weight <= this.#maxWeight;
  }

  delete(key: string): void {
    this.#weight -= this.#entries.get(key)?.weight ?? 0;
    this.#entries.delete(key);
  }
}
