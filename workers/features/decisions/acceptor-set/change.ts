/** Restarts a namespace that has lost the majority of its acceptors, on the operator's order (SPEC M17). */
import { slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { startChoice, startHandover, startPlan } from "../../../../src/paxos/change/driver.ts";
import type { DriverResult, DriverStep } from "../../../../src/paxos/change/driver.ts";
import { describeRefusal } from "../../../../src/paxos/change/task.ts";
import { isLater, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { pause, type RequestContext } from "../../../context.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { followSet, findSet, requireUnused } from "./acceptors.ts";
import { placeOf, runDriver } from "./driving.ts";

/**
 * Replaces the current set of acceptors by a new set with a new log. The new acceptors copy the decisions (write-once
 * values) of the surviving ones. @param firstValue the value of the new log's first slot.
 * @returns the new set, once its log can be used. If two operators restart at once, both get the same set. Null if no
 * acceptor knows the namespace any more: its next write initializes it.
 * @throws {Problem} unless a majority of the acceptors answers that it cannot vote.
 */
export async function forceSuccessor(
  context: RequestContext,
  regions: readonly string[],
  firstValue: string,
): Promise<AcceptorSet | null> {
  const until = context.now() + limits.log.restartMs;
  const place = placeOf(context);
  const first = await findSet(context, "lookup", until);
  if (first === null) return requireUnused(context).then(() => null);
  const seen = { open: null as AcceptorSet | null };
  const watch = ({ chosen, opened }: DriverStep): void => {
    if (chosen !== null) followSet(context, chosen);
    seen.open = opened ?? seen.open;
  };
  const isRestarted = (set: AcceptorSet): boolean => set.restart !== null && isLater(set, first.current);
  let last: DriverResult = { type: "stalled", regions };
  for (let round = 1; context.now() < until; round += 1) {
    // The lost acceptors may have chosen a successor set in an ordinary change. Then that successor is replaced.
    const from = followSet(context, first.current).current;
    const plan = randomIdentity(context.random);
    const start = isRestarted(from)
      ? startHandover(place, from)
      : startPlan(place, { from, regions, plan, floor: slot(0), restart: firstValue });
    last = await runDriver(context, start, until, watch);
    if (last.type === "refused") throw new Problem("no-quorum", describeRefusal(last), { outcome: "not-applied" });
    if (last.type === "prepared")
      last = await runDriver(context, startChoice(place, last.set, ballot(round, plan, plan)), until, watch);
    if (seen.open !== null && isRestarted(seen.open)) return seen.open;
    if (last.type === "contended") round = last.above.round;
    if (last.type === "superseded") followSet(context, last.set);
    else await pause(context, limits.log.askAgainMs * (1 + 4 * context.random.next()));
  }
  const silent = last.type === "stalled" ? `; these regions did not answer: ${last.regions.join(", ")}` : "";
  throw new Problem("no-quorum", `the restart did not end within ${limits.log.restartMs} ms${silent}`, {
    outcome: "unknown",
  });
}
