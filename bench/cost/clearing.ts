/**
 * Counts the deferred cost of a write. Later batches trim its votes and delete its history and its batch row. The
 * benchmark writes the measured batches, adds filler batches, and advances the clock by an hour. Each further filler
 * then clears the oldest batches in order.
 */
import { limits } from "../../src/support/limits.ts";
import { inTurn, keysFrom } from "./client.ts";
import type { Client } from "./client.ts";
import type { Counted } from "./counted.ts";
import { difference, wrote } from "./counts.ts";
import type { Counts } from "./counts.ts";

export interface Cleared {
  readonly size: number;
  /** The deleted history rows and batch rows for one write, summed over all replicas. */
  readonly history: number;
  readonly batches: number;
}

const perSize = 10 * limits.clearedBatchesPerApply;
const replicas = 3;
const deleted = (counts: Counts, table: string): number => counts[wrote("replica", table, "DELETE")] ?? 0;

/** @param sizes writes of existing keys in each batch. */
export async function countClearing(
  synod: Counted,
  client: Client,
  sizes: readonly number[],
): Promise<readonly Cleared[]> {
  const keys = keysFrom(0, Math.max(...sizes));
  // These batches shift the measurements, so that each one clears batches of only one size.
  await inTurn(limits.clearedBatchesPerApply, async () => client.batch(keys));
  for (const size of sizes) await inTurn(perSize, async () => client.batch(keys.slice(0, size)));
  const fillers = limits.keptSlots + limits.trimStep;
  const filler = keysFrom(10_000, Math.ceil(limits.historyRevisions / fillers) + 1);
  await inTurn(fillers, async () => client.batch(filler));
  await synod.forward(limits.historyMs + limits.commandLifeMs);
  const cleared: Cleared[] = [];
  // Clears the batches before the first size.
  await inTurn(2, async () => client.batch(filler));
  for (const size of sizes) {
    const before = await synod.quiet();
    await inTurn(8, async () => client.batch(filler));
    const counts = difference(await synod.quiet(), before);
    const gone = deleted(counts, "batches");
    if (gone === 0) throw new Error("nothing was cleared");
    const writes = (gone / replicas) * size;
    cleared.push({ size, history: deleted(counts, "entries") / writes, batches: gone / writes });
    // Advances into the batches of the next size.
    await inTurn(2, async () => client.batch(filler));
  }
  return cleared;
}
