/** Carries out one fault of the links between regions, and heals them all after a while. */
import type { LinkFault } from "./plan.ts";
import type { FaultContext } from "./region-faults.ts";

type Pair = readonly [from: string, to: string];

export async function carryOutLinkFault(context: FaultContext, fault: LinkFault, holdMs: number): Promise<void> {
  const { cluster, ledger, hold } = context;
  ledger.begins(fault.kind);
  const cuts = cutsOf(context, fault);
  ledger.cut(cuts.map(([from, to]) => `${from}>${to}`));
  for (const [from, to] of cuts) cluster.link(from, to, { cut: true });
  for (const [from, to, delayMs] of delaysOf(context, fault)) cluster.link(from, to, { delayMs });
  await hold(holdMs);
  cluster.heal();
  ledger.heal();
}

function cutsOf({ cluster, whoIs }: FaultContext, fault: LinkFault): readonly Pair[] {
  switch (fault.kind) {
    case "one-way cut":
      return [[fault.from, fault.to]];
    case "two-way cut":
      return [
        [fault.from, fault.to],
        [fault.to, fault.from],
      ];
    case "isolation": {
      const alone = whoIs(fault.target);
      const others = cluster.regions.map(({ region }) => region).filter((region) => region !== alone);
      return others.flatMap((other): readonly Pair[] => [
        ...(fault.mute ? [[alone, other] as const] : []),
        ...(fault.deaf ? [[other, alone] as const] : []),
      ]);
    }
    case "delay":
    case "delay everywhere":
      return [];
  }
}

/** Each direction of a link gets half of the delay. */
function delaysOf(
  { cluster }: FaultContext,
  fault: LinkFault,
): readonly (readonly [from: string, to: string, ms: number])[] {
  if (fault.kind === "delay") {
    const { from, to, delayMs } = fault;
    return [
      [from, to, delayMs / 2],
      [to, from, delayMs / 2],
    ];
  }
  if (fault.kind !== "delay everywhere") return [];
  const names = cluster.regions.map(({ region }) => region);
  return names.flatMap((from) => names.filter((to) => to !== from).map((to) => [from, to, fault.delayMs / 2] as const));
}
