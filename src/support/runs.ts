/** Splits a list into runs: sequences of neighbours that are alike. Pure. */

export type Run<Item> = readonly [first: Item, ...others: Item[]];

/** @param isAlike compares the first item of a run with a later one. */
export function runsOf<Item>(items: readonly Item[], isAlike: (first: Item, other: Item) => boolean): Run<Item>[] {
  const runs: [Item, ...Item[]][] = [];
  for (const item of items) {
    const last = runs.at(-1);
    if (last !== undefined && isAlike(last[0], item)) last.push(item);
    else runs.push([item]);
  }
  return runs;
}
