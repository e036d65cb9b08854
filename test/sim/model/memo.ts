/** Caches for the models, whose states share immutable parts. */

interface Cache<Key, Value> {
  get(key: Key): Value | undefined;
  set(key: Key, value: Value): unknown;
}

/** @returns the value that is stored under `key`. The first call computes and stores it. */
export function remember<Key, Value>(known: Cache<Key, Value>, key: Key, compute: () => Value): Value {
  const before = known.get(key);
  if (before !== undefined) return before;
  const value = compute();
  known.set(key, value);
  return value;
}

/** A cache with two keys. The first is an object, and is compared by identity. */
export class PairCache<Owner extends object, Key, Value> {
  readonly #known = new WeakMap<Owner, Map<Key, Value>>();

  remember(owner: Owner, key: Key, compute: () => Value): Value {
    const values = remember(this.#known, owner, () => new Map<Key, Value>());
    return remember(values, key, compute);
  }
}
