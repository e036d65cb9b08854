/** Proposals of gateways in cities: their times, and the calls and rows that they cause. */
import { Meter } from "../../test/sim/cost/meter.ts";
import { calls, home, QuietApp, type Call } from "../../test/sim/gray/quiet-app.ts";
import type { GatewayNode } from "../../test/sim/nodes/gateway-node.ts";
import { roundTripMs, type City } from "../../test/support/cities.ts";
import { median } from "../../test/support/measuring/report.ts";
import { progress, times, whole, type Table } from "../run.ts";

const cities: readonly City[] = ["Virginia", "Frankfurt", "São Paulo", "Tokyo", "Johannesburg", "Sydney"];
const localProposal: Call = { ...calls.proposal, isLocal: true };
/** After this time, the work that follows a response has ended, in ms. */
const restMs = 8_000;

/** Lets the gateway find the acceptors. */
async function warmUp(app: QuietApp, gateway: GatewayNode): Promise<GatewayNode> {
  await app.msOf({ ...localProposal, path: "/decisions/earlier" }, gateway);
  await app.world.run(1_000);
  return gateway;
}

/** @returns the ms of one request from the city. */
type Situation = (app: QuietApp, city: City) => Promise<number>;

const situations: Readonly<Record<string, Situation>> = {
  "Warm gateway": async (app, city) => app.msOf(localProposal, await warmUp(app, app.newGatewayIn(city))),
  "New gateway, inside your Worker": async (app, city) => app.msOf(localProposal, app.newGatewayIn(city)),
  "New gateway, API token": async (app, city) => app.msOf(calls.proposal, app.newGatewayIn(city)),
  "For comparison: one read": async (app, city) =>
    app.msOf({ method: "GET", path: "/kv/k", isLocal: true }, app.newGatewayIn(city)),
};

export async function timeProposalsInCities(rounds: number): Promise<Table> {
  const table = [["Proposal from, ms", "Round trip to a majority", ...Object.keys(situations)]];
  for (const city of cities) {
    progress(`proposals from ${city}`);
    const trips = ["wnam", "enam", "weur"].map((region) => roundTripMs(city, region));
    const row = [city, whole(median(trips))];
    for (const situation of Object.values(situations)) {
      const measured: number[] = [];
      for (let seed = 1; seed <= rounds; seed += 1)
        measured.push(await situation(await QuietApp.deployed(seed, "cities"), city));
      row.push(whole(median(measured)));
    }
    table.push(row);
  }
  return table;
}

/** The default regions, one region on each of three continents, and three regions in Asia and Oceania. */
const regionSets = [
  ["wnam", "enam", "weur"],
  ["enam", "weur", "apac-se"],
  ["apac-se", "apac-ne", "oc"],
];

/** Each proposal reaches a new gateway inside an app's Worker. */
export async function compareRegionSets(rounds: number): Promise<Table> {
  const table = [["Proposal from, ms", ...regionSets.map((regions) => `\`${regions.join(",")}\``)]];
  for (const city of cities) {
    progress(`sets of regions, from ${city}`);
    const row: string[] = [city];
    for (const regions of regionSets) {
      const measured: number[] = [];
      for (let seed = 1; seed <= rounds; seed += 1) {
        const app = await QuietApp.deployed(seed, regions);
        measured.push(await app.msOf(localProposal, app.newGatewayIn(city)));
      }
      row.push(whole(median(measured)));
    }
    table.push(row);
  }
  return table;
}

/** Sends `count` proposals for different ids at once. @returns the calls that all objects get, and the rows that they write. */
async function countWork(prepare: (app: QuietApp) => Promise<GatewayNode>, count: number): Promise<readonly string[]> {
  const app = await QuietApp.deployed(1, "cities");
  const gateway = await prepare(app);
  const meter = new Meter(app.world);
  for (const cluster of [app.cluster, app.system]) meter.attach(cluster);
  const propose = async (at: number): Promise<void> => {
    const { status, text } = await app.ask({ ...localProposal, path: `/decisions/new-${at}` }, gateway);
    if (status >= 300) throw new Error(`a proposal has failed: ${text}`);
  };
  const { queues } = app.cluster;
  const callsBefore = queues.calls;
  const systemCallsBefore = app.system.gatewayCalls;
  const { rowsWritten } = await meter.count(async () => {
    await app.finish(async () => Promise.all(times(count, propose)));
    await app.world.run(restMs);
  });
  return [queues.calls - callsBefore, app.system.gatewayCalls - systemCallsBefore, rowsWritten].map(whole);
}

export async function countWorkOfProposals(): Promise<Table> {
  const warm = async (app: QuietApp): Promise<GatewayNode> => warmUp(app, app.newGateway(home));
  const inSydney = async (app: QuietApp): Promise<GatewayNode> => app.newGatewayIn("Sydney");
  return [
    ["Inside your Worker", "Calls", "Of these, to `_system`", "Rows"],
    ["A proposal at a warm gateway in a region", ...(await countWork(warm, 1))],
    ["A proposal at a new gateway in Sydney", ...(await countWork(inSydney, 1))],
    ["1,000 proposals at once at that new gateway", ...(await countWork(inSydney, 1_000))],
  ];
}
