/**
 * L10: a new leader fills a gap in the log with an empty batch, which must have the oldest semantics. A replica of the
 * previous version would stop at a newer one.
 */
import type { CheckerOf } from "./checker.ts";
import { violated } from "./checker.ts";

export const holes: CheckerOf = ({ cluster, chosen }) => ({
  end() {
    for (let slot = 1; slot <= chosen.slots; slot += 1) {
      const [, semantics] = /^\[(\d+),\d+,\[\]\]$/.exec(chosen.at(slot) ?? "") ?? [];
      if (semantics === undefined) continue;
      cluster.world.count("hole-checked");
      if (semantics !== "1") violated("L10", `slot ${slot} is empty, and written with semantics ${semantics}`);
    }
  },
});
