/** Limits the memory of results whose arguments live long. */
interface Budget<Key> {
  readonly maxWeight: number;
  readonly weightOf: (key: Key) => number;
}

/**
 * Remembers the result of a pure function for as long as its argument lives. The argument must be immutable.
 * @param budget all results are forgotten when their weight exceeds it.
 */
export function onceForEach<Key extends object, Value>(
  compute: (key: Key) => Value,
  budget?: Budget<Key>,
): (key: Key) => Value {
  let values = new WeakMap<Key, Value>();
  let weight = 0;
  return (key) => {
    const known = values.get(key);
    if (known !== undefined) return known;
    const value = compute(key);
    values.set(key, value);
    if (budget === undefined) return value;
    weight += budget.weightOf(key);
    if (weight > budget.maxWeight) {
      values = new WeakMap();
      weight = 0;
    }
    return value;
  };
}
