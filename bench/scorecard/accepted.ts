/** The losses against the last release that were accepted in return for a gain. A new release empties this list. */
import type { Trade } from "./comparison.ts";

export const acceptedTrades: readonly Trade[] = [];
