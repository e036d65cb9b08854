/** P12: a list has every decision of its prefix that was chosen before it began, and only values that cannot change. */
import { decodeProposal } from "../../../src/wire/decision-value.ts";
import type { CheckerOf, RunState } from "./checker.ts";
import { violated } from "../violated.ts";

export const decisionLists: CheckerOf = (runState) => ({ end: () => checkLists(runState) });

export function checkLists({ cluster, chosen, decisions, healthyFrom }: RunState): void {
  // Y8: inherited votes can fix a value that no majority of one set has voted for.
  const hasInherited = cluster.members.some((region) => cluster.voter(region).plan !== null);
  const shown = new Map<string, string>();
  for (const { prefix, calledAt, found, pages, isComplete } of decisions.lists) {
    const what = `the list of "${prefix}" at ${calledAt}`;
    let last = "";
    for (const { id, proposal, at } of found) {
      if (!id.startsWith(prefix) || id <= last) violated("P12", `${what} has ${id} after "${last}"`);
      last = id;
      const subject = `decision/${id}`;
      if (!hasInherited && at < chosen.decidedAt(subject)) violated("P12", `${what} has ${id} before its choice`);
      const fixed = decodeProposal(chosen.decided(subject) ?? "")?.id ?? shown.get(id) ?? proposal;
      if (proposal !== fixed) violated("P12", `${what} has ${id} as ${proposal}, and it is ${fixed}`);
      shown.set(id, proposal);
    }
    if (!isComplete && calledAt > healthyFrom()) violated("liveness", `${what} failed long after healing`);
    if (!isComplete) continue;
    const listed = new Set(found.map(({ id }) => `decision/${id}`));
    for (const subject of chosen.deciders.keys()) {
      if (subject.startsWith(`decision/${prefix}`) && chosen.decidedAt(subject) < calledAt && !listed.has(subject))
        violated("P12", `${what} lacks ${subject}`);
    }
    if (found.length > 0) cluster.world.count(pages > 1 ? "decision-pages-checked" : "decision-list-checked");
  }
}
