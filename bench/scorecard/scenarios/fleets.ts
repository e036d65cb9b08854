/** The bill of 30 programs with the real library and an API token. Each program has a gateway of its own. */
import { MeteredDeployment, type Program } from "../../../test/sim/cost/deployment.ts";
import { three } from "../../../test/sim/gray/deployment.ts";
import type { Figures } from "../comparison.ts";
import { withLibrary, type Scenario, type Scenarios } from "./scenario.ts";

const fleetSize = 30;

function instance(member: number): Program {
  return async (synod) => synod.register("web", { instance: `i${member}`, address: "127.0.0.1", port: 8080, ttl: 30 });
}

const holdLease: Program = async (synod) => synod.lease({ ttl: 30 });

/** Starts the program in all regions, at random moments of the next `withinMs`. */
function startFleet(deployment: MeteredDeployment, programOf: (member: number) => Program, withinMs: number): void {
  deployment.gateways = "own";
  for (let member = 0; member < fleetSize; member += 1)
    deployment.start(programOf(member), three[member % three.length], deployment.world.between(0, withinMs));
}

async function billOf({ world, meter }: MeteredDeployment, ms: number): Promise<Figures> {
  const { workerRequests, calls, rowsWritten } = await meter.count(async () => world.run(ms));
  return { requests: workerRequests, calls, rows: rowsWritten };
}

function fleetOf(programOf: (member: number) => Program): Scenario {
  return async (seed) => {
    const deployment = await MeteredDeployment.create(seed);
    return withLibrary(deployment.world, async () => {
      startFleet(deployment, programOf, 10_000);
      await deployment.world.run(15_000);
      return billOf(deployment, 30_000);
    });
  };
}

/** Each program picks an instance five times a second. */
const callers: Scenario = async (seed) => {
  const deployment = await MeteredDeployment.create(seed);
  const { world } = deployment;
  const waitsMs: number[] = [];
  const pickForEver: Program = async (synod, process) => {
    const service = synod.service("web");
    for (;;) {
      const askedAt = world.now;
      await service.pick();
      waitsMs.push(world.now - askedAt);
      await process.sleep(200);
    }
  };

  return withLibrary(world, async () => {
    deployment.start(instance(0));
    await world.run(2_000);
    startFleet(deployment, () => pickForEver, 4_000);
    await world.run(7_000);

    const firstPick = waitsMs.length;
    const bill = await billOf(deployment, 12_000);
    const picks = waitsMs.slice(firstPick);
    const waiting = picks.filter((ms) => ms > 0);
    return { ...bill, "picks that wait, %": (100 * waiting.length) / picks.length };
  });
};

export const fleetScenarios: Scenarios = {
  "fleet, 30 instances": fleetOf(instance),
  "fleet, 30 leases": fleetOf(() => holdLease),
  "fleet, 30 callers": callers,
};
