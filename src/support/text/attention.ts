/** How the console and `synod status` present the items of `/attention` to a person. Pure. */

interface Item {
  readonly message: string;
}

const unitsMs: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000 };

/**
 * The age of an old item, as in "3 h". No field has it, so the server ends the message with it.
 * @returns null for an item that stands for several others, or whose age the server could not read.
 */
export const ageTextOf = ({ message }: Item): string | null =>
  / (\d+ (?:d|h|min|s))(?: ago)?$/.exec(message)?.[1] ?? null;

function ageMsOf(item: Item): number {
  const [count, unit = ""] = ageTextOf(item)?.split(" ") ?? [];
  return count === undefined ? Number.MAX_VALUE : Number(count) * (unitsMs[unit] ?? 0);
}

/** Sorts old items by age alone. The server sorts by severity first, which puts last month's above last night's. */
export const newestFirst = <One extends Item>(items: readonly One[]): readonly One[] =>
  [...items].sort((a, b) => ageMsOf(a) - ageMsOf(b));
