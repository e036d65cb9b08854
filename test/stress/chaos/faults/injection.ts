/** Injects both fault sequences of a plan until they end or are cancelled, and then undoes all faults. */
import type { Cluster } from "../../../../src/launcher/cluster.ts";
import type { Disks } from "./disks.ts";
import { Ledger } from "./ledger.ts";
import { carryOutLinkFault } from "./link-faults.ts";
import type { Plan, Step } from "./plan.ts";
import { carryOutRegionFault, type FaultContext } from "./region-faults.ts";

interface Storm {
  readonly ledger: Ledger;
  /** Resolves when all faults are undone, with the errors of those that could not be injected. */
  readonly over: Promise<readonly string[]>;
  readonly callOff: () => void;
}

export interface Surface {
  readonly cluster: Cluster;
  readonly disks: Disks | null;
  /** Null if no leader is known. */
  readonly leader: () => string | null;
}

export function injectFaults(surface: Surface, plan: Plan, totalMs: number): Storm {
  const ledger = new Ledger();
  const end = Promise.withResolvers<void>();
  let ended = false;
  const callOff = (): void => {
    ended = true;
    end.resolve();
  };
  const timer = setTimeout(callOff, totalMs);
  const hold = async (ms: number): Promise<void> => {
    let timer: NodeJS.Timeout | undefined;
    const waited = new Promise<void>((resolve) => (timer = setTimeout(resolve, ms)));
    await Promise.race([waited, end.promise]);
    clearTimeout(timer);
  };
  const context: FaultContext = {
    ...surface,
    ledger,
    hold,
    whoIs: ({ leader, region }) => (leader ? (surface.leader() ?? region) : region),
  };
  const work = async <Fault>(
    steps: readonly Step<Fault>[],
    carryOut: (context: FaultContext, fault: Fault, holdMs: number) => Promise<void>,
  ): Promise<void> => {
    for (const { afterMs, fault, holdMs } of steps) {
      await hold(afterMs);
      if (ended) return;
      await carryOut(context, fault, holdMs);
    }
    await end.promise;
  };
  const both = [work(plan.regions, carryOutRegionFault), work(plan.links, carryOutLinkFault)];
  const over = Promise.allSettled(both).then((results) => {
    clearTimeout(timer);
    return results.flatMap((result) => (result.status === "rejected" ? [String(result.reason)] : []));
  });
  return { ledger, callOff, over };
}
