/** The arithmetic of the scorecard. */

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** NaN without values. */
export const mean = (values: readonly number[]): number => sum(values) / values.length;

export const overlap = (one: readonly number[], other: readonly number[]): boolean =>
  Math.min(...one) <= Math.max(...other) && Math.min(...other) <= Math.max(...one);

/**
 * The exact, one-sided rank-sum test of Wilcoxon. It assumes no distribution, and allows equal values.
 * @returns the probability that `after` ranks at least this high, if both lists come from the same code.
 */
export function chanceOfRise(before: readonly number[], after: readonly number[]): number {
  const all = [...before, ...after];
  // Equal values share their mean rank. Twice that rank is an integer.
  const rankOf = (value: number): number =>
    all.filter((other) => other < value).length + all.filter((other) => other <= value).length;
  const observed = sum(after.map(rankOf));

  const subsets = [...countSubsetsBySum(all.map(rankOf), after.length)];
  const asHigh = subsets.filter(([total]) => total >= observed);
  return sum(asHigh.map(([, count]) => count)) / sum(subsets.map(([, count]) => count));
}

/** @returns for each sum, the number of ways to choose `size` of the values with that sum. */
function countSubsetsBySum(values: readonly number[], size: number): ReadonlyMap<number, number> {
  // The index is the size of the subsets.
  let counts: readonly ReadonlyMap<number, number>[] = [new Map([[0, 1]])];
  for (const value of values) {
    const without = counts;
    counts = Array.from({ length: size + 1 }, (_, chosen) => {
      const merged = new Map(without[chosen]);
      for (const [total, count] of without[chosen - 1] ?? [])
        merged.set(total + value, (merged.get(total + value) ?? 0) + count);
      return merged;
    });
  }
  return counts[size] ?? new Map();
}
