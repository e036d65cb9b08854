/** Single requests of a quiet app: near and far, at new gateways, to sleeping objects, and beside a hanging region. */
import { calls, home, QuietApp, readyInstance, type Call } from "../../../test/sim/gray/quiet-app.ts";
import type { City } from "../../../test/support/cities.ts";
import type { Scenario, Scenarios } from "./scenario.ts";

/** The time that a sleeping object needs to start, in ms. */
const startMs = (): number => 300;

/** Proposals and registrations use the id, so that each one is new. */
const mainCalls: Readonly<Record<string, (id: number) => Call>> = {
  proposal: (id) => ({ ...calls.proposal, path: `/decisions/d${id}` }),
  lookup: () => calls.lookup,
  put: () => calls.put,
  registration: (id) => ({
    method: "PUT",
    path: `/services/web/i${id}`,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(readyInstance),
  }),
};

const situations = [
  { name: "warm gateway", isWarm: true, isAsleep: false, isLocal: false },
  { name: "new gateway, local", isWarm: false, isAsleep: false, isLocal: true },
  { name: "asleep, token", isWarm: false, isAsleep: true, isLocal: false },
  { name: "asleep, local", isWarm: false, isAsleep: true, isLocal: true },
];

function callsFrom(city: City): Scenario {
  return async (seed) => {
    const app = await QuietApp.deployed(seed, "cities");
    const { queues } = app.cluster;
    const warm = app.newGatewayIn(city);
    await app.msOf(calls.proposal, warm);
    await app.msOf(calls.put, warm);

    const figures: Record<string, number> = {};
    for (const [id, { name, isWarm, isAsleep, isLocal }] of situations.entries()) {
      for (const [kind, callWith] of Object.entries(mainCalls)) {
        if (isAsleep) await app.sleep(startMs);

        const callsBefore = queues.calls;
        const gateway = isWarm ? warm : app.newGatewayIn(city);
        figures[`${name}: ${kind}, ms`] = await app.msOf({ ...callWith(id), isLocal }, gateway);
        await app.world.run(1_000);
        figures[`${name}: ${kind}, calls`] = queues.calls - callsBefore;
      }
    }
    return figures;
  };
}

/** Each call has an API token, and reaches a new gateway beside the hanging region. */
function callsBesideHang({ isAsleep }: { readonly isAsleep: boolean }): Scenario {
  return async (seed) => {
    const app = await QuietApp.deployed(seed, "cities");
    const msOf = async (call: Call): Promise<number> => app.msOf(call, app.newGatewayIn("Virginia"));
    const healthyObjects = app.objects.filter(({ region }) => region !== home);
    if (isAsleep) await app.sleep(startMs);
    app.hangRegion(home);

    const figures: Record<string, number> = { "first put, ms": await msOf(calls.put) };
    for (const [kind, callWith] of Object.entries(mainCalls)) {
      if (isAsleep) await app.sleep(startMs, healthyObjects);
      else await app.world.run(1_000);
      figures[`later ${kind}, ms`] = await msOf(callWith(0));
    }
    return figures;
  };
}

export const quietScenarios: Scenarios = {
  "quiet, Virginia": callsFrom("Virginia"),
  "quiet, Sydney": callsFrom("Sydney"),
  "quiet, the nearest region hangs": callsBesideHang({ isAsleep: false }),
  "quiet, the nearest region hangs, and the others sleep": callsBesideHang({ isAsleep: true }),
};
