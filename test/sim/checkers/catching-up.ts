/**
 * P10: after the faults, each working acceptor gets the chosen values that it was reported to have missed. One full
 * list gives it all others. Each time, the acceptors fall silent.
 */
import { isComplete, nothingMissing } from "../../../src/paxos/change/pages.ts";
import type { Subject } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import type { Cluster } from "../cluster.ts";
import type { AcceptorNode } from "../nodes/acceptor-node.ts";
import { violated } from "../violated.ts";
import type { CheckerOf } from "./checker.ts";
import { checkLists } from "./decision-lists.ts";

/** Longer than the pause between two tries, and between two attempts of the platform to run an alarm. */
const silentMs = 70_000;
/** Longer than all tries for a region that never answers. */
const mostMs = 30 * 60_000;

const isWorking = ({ amnesia, hasDamagedRows, storage: { storedIdentity } }: AcceptorNode): boolean =>
  amnesia === null && !hasDamagedRows && isComplete(storedIdentity?.missing ?? nothingMissing);

async function untilSilent(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const activity = (): number => (world.counts["acceptor-call"] ?? 0) + (world.counts["acceptor-alarm"] ?? 0);
  const until = world.now + mostMs;
  for (let before = -1; before !== activity();) {
    if (world.now > until) violated("P10", "the acceptors of an idle namespace never fall silent");
    before = activity();
    await world.run(silentMs);
  }
}

export const catchingUp: CheckerOf = (runState) => {
  const { cluster, chosen, decisions } = runState;
  const { world } = cluster;
  const reports: { readonly keeper: AcceptorNode; readonly region: string; readonly subject: Subject }[] = [];
  const has = ({ storage }: AcceptorNode, subject: Subject): boolean =>
    storage.votes(subject, slot(1), 1, Infinity).votes[0]?.value === chosen.decided(subject);
  const expectAt = (node: AcceptorNode, subject: Subject, after: string): void => {
    if (!has(node, subject)) violated("P10", `${node.name} lacks ${subject} after ${after}`);
  };

  function checkReports(working: readonly AcceptorNode[]): void {
    for (const { keeper, region, subject } of reports) {
      const node = working.find((one) => one.region === region);
      if (node === undefined || keeper.amnesia !== null) continue;
      expectAt(node, subject, `a report to ${keeper.name}`);
      world.count(keeper.plan === node.plan ? "caught-up-by-report" : "caught-up-across-change");
    }
  }

  return {
    onAcceptorStep({ acceptor: keeper, request: { body }, reply }) {
      if (body.type !== "missed" || reply.type !== "group") return;
      for (const subject of body.subjects)
        if (chosen.decided(subject) !== null) reports.push({ keeper, region: body.region, subject });
    },
    async epilogue() {
      await untilSilent(cluster);
      const working = cluster.members.map((region) => cluster.voter(region)).filter(isWorking);
      checkReports(working);
      const gaps = working.flatMap((node) =>
        [...chosen.deciders.keys()].filter((subject) => !has(node, subject)).map((subject) => ({ node, subject })),
      );
      world.after(0, () => decisions.list("", 100));
      await untilSilent(cluster);
      checkLists(runState);
      for (const node of working) for (const subject of chosen.deciders.keys()) expectAt(node, subject, "a full list");
      for (const { node, subject } of gaps) world.count("caught-up-by-list", `${node.name} ${subject}`);
    },
  };
};
