/** The counts that may be clearly worse than in the last release. A new release empties this list. */
import type { Counts } from "./run.ts";
import type { drills } from "./table.ts";

interface Accepted {
  readonly drill: keyof typeof drills;
  readonly atMost: Partial<Counts>;
  readonly reason: string;
}

export const accepted: readonly Accepted[] = [];
