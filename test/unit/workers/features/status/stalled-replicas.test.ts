/** Which replicas get a read from `/status`, and what it makes of the result. */
import { expect, it } from "vitest";
import { warning, type WarningKind } from "../../../../../src/support/text/warnings.ts";
import type { StatusJson } from "../../../../../workers/features/status/routes/schema.ts";
import { withStalledReplicas, type Evidence } from "../../../../../workers/features/status/routes/stall.ts";
import { listed } from "../../../../../workers/features/status/routes/summary.ts";
import { contextWithTimers, regions } from "../../../../support/gateway/context.ts";

interface Case extends Partial<Evidence> {
  readonly behind?: boolean;
  readonly kind?: WarningKind;
}

/** The leader in wnam has this state, and the other replicas are well. Each read fails. */
async function judged({ behind = false, kind, ...evidence }: Case) {
  const asked = new Set<string>();
  const context = contextWithTimers(async (_port, { region }) => (asked.add(region), null));
  const status = {
    namespace: "n",
    leader: "wnam",
    set: { epoch: 0 },
    acceptors: regions.map((region) => ({ region, reachable: true, lastVoted: 9 })),
    replicas: regions.map((region, at) => ({ region, reachable: true, applied: behind && at === 0 ? 8 : 9 })),
    ...listed(kind === undefined ? [] : [warning(kind, "")]),
  } as unknown as StatusJson;
  const well = { failsSelfTest: false, logTime: 0 };
  const { replicas, leader } = await withStalledReplicas(context, status, [{ ...well, ...evidence }, well, well]);
  return {
    asked: [...asked],
    stalled: replicas.flatMap((one) => (one.stalled === undefined ? [] : one.region)),
    leader,
  };
}

it.each<Case>([{ failsSelfTest: true }, { behind: true }, { failsSelfTest: true, kind: "full-quota" }])(
  "[G65] reads at a suspect, and shows it as stalled and not as the leader: %o",
  async (one) => expect(await judged(one)).toEqual({ asked: ["wnam"], stalled: ["wnam"], leader: null }),
);

it("[G65] reads nothing in an idle namespace, in a busy one, and without a majority", async () => {
  for (const one of [{}, { behind: true, logTime: Date.now() }, { failsSelfTest: true, kind: "no-majority" }] as const)
    expect(await judged(one)).toEqual({ asked: [], stalled: [], leader: "wnam" });
});
