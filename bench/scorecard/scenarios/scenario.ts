/** What all scenarios share. */
import { useVirtualGlobals } from "../../../test/sim/library/globals.ts";
import type { World } from "../../../test/sim/world.ts";
import type { Figures } from "../comparison.ts";
import { mean } from "../statistics.ts";

/**
 * Its figures must depend only on the seed, and have the same names with every seed. It counts failed calls as a figure,
 * or throws.
 */
export type Scenario = (seed: number) => Promise<Figures>;

/** By their names. */
export type Scenarios = Readonly<Record<string, Scenario>>;

/** A call of a client. */
export interface TimedCall {
  readonly kind: string;
  readonly at: number;
  /** Null while the call is open. */
  endedAt: number | null;
}

/** The mean and the longest time of each kind of call, whatever its outcome. An open call counts with its time so far. */
export function timesByKind(calls: readonly TimedCall[], now: number): Figures {
  const figures: Record<string, number> = {};
  for (const [kind, ofKind] of Map.groupBy(calls, (call) => call.kind)) {
    const times = ofKind.map(({ at, endedAt }) => (endedAt ?? now) - at);
    figures[`${kind}, mean ms`] = mean(times);
    figures[`${kind}, longest ms`] = Math.max(...times);
  }
  return figures;
}

/** Lets the programs that `work` starts use the library on virtual time. */
export async function withLibrary<Result>(world: World, work: () => Promise<Result>): Promise<Result> {
  const restore = useVirtualGlobals((error) => world.fail(error));
  return work().finally(restore);
}
