/**
 * P9: a waiting read returns a value only after it is chosen, and reports none only if none was chosen by the end of
 * the wait. Without faults it returns soon after the choice.
 */
import type { CheckerOf } from "./checker.ts";
import { violated } from "../violated.ts";

/** One poll, and several round trips between the farthest regions. */
const promptMs = 3_000;
/** The error of a `skewed` clock during one wait. */
const driftMs = 5;

export const decisionWaits: CheckerOf = ({ cluster: { world, swarm }, chosen, decisions, healthyFrom }) => ({
  end() {
    for (const { id, waitMs, told, calledAt, returnedAt } of decisions.history) {
      if (waitMs === null || told === null || returnedAt === null) continue;
      const chosenAt = chosen.decidedAt(`decision/${id}`);
      const isHealthy = calledAt > healthyFrom();
      if (told === "nothing") {
        // A clock that jumps may end the wait at any time.
        const endsAt = calledAt + (swarm.clocks === "true" || swarm.clocks === "skewed" ? waitMs - driftMs : 0);
        if (returnedAt < endsAt) violated("P9", `${id}: a wait until ${endsAt} gave up at ${returnedAt}`);
        if (chosenAt < endsAt) violated("P9", `${id}: a wait until ${endsAt} missed the choice at ${chosenAt}`);
        world.count("decision-wait-empty");
        continue;
      }
      if (returnedAt < chosenAt) violated("P9", `${id}: a wait returned ${told.proposal.id} before it was chosen`);
      if (chosenAt > calledAt) world.count(isHealthy ? "decision-wait-timed" : "decision-wait-woken");
      const lateMs = returnedAt - Math.max(calledAt, chosenAt);
      if (isHealthy && lateMs > promptMs) violated("P9", `${id}: a wait returned ${lateMs} ms after the choice`);
    }
  },
});
