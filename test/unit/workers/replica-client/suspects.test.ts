/** Which replicas become suspects. `test/sim/gray/quiet-app.slow.test.ts` tests the times and the takeovers. */
import { expect, it } from "vitest";
import { replicaStatesOf } from "../../../../workers/replica-client/memory/replica-states.ts";
import { avoid } from "../../../../workers/replica-client/stages/replica-order.ts";
import { avoidLateRegions, nearestSuspect } from "../../../../workers/replica-client/suspects.ts";
import { systemContext } from "../../../../workers/replica-client/system.ts";
import { contextWith } from "../../../support/gateway/context.ts";

it.each([
  [200, "wnam"],
  [50, undefined],
])("[L38] if a region was late 100 ms ago, and its replica spoke %i ms ago, the suspect is %s", (agoMs, suspect) => {
  const context = contextWith(async () => Promise.resolve(null));
  const system = systemContext(context);
  avoid(system, "wnam");
  replicaStatesOf(system).late("wnam", context.now() - 100);
  replicaStatesOf(context).heard("wnam", context.now() - agoMs);
  avoidLateRegions(context, system);
  expect(nearestSuspect(context)).toBe(suspect);
});
