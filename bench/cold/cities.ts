/** Proposals and reads of gateways in cities: their times beside those of etcd, and the calls and rows of proposals. */
import { Meter } from "../../test/sim/cost/meter.ts";
import { three } from "../../test/sim/gray/deployment.ts";
import { calls, home, libraryGet, QuietApp, type Call } from "../../test/sim/gray/quiet-app.ts";
import type { GatewayNode } from "../../test/sim/nodes/gateway-node.ts";
import { hubOf, roundTripMs, type City } from "../../test/support/cities.ts";
import { median } from "../../test/support/measuring/report.ts";
import { progress, times, whole, type Table } from "../run.ts";

export interface Model {
  /** Each figure is the median of this many seeds. */
  readonly rounds: number;
  /** The mean time until a write is durable. */
  readonly commitMs: number;
}

const cities: readonly City[] = ["Virginia", "Frankfurt", "São Paulo", "Tokyo", "Johannesburg", "Sydney"];
const localProposal: Call = { ...calls.proposal, isLocal: true };
const plainGet: Call = { method: "GET", path: "/kv/k" };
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
  "For comparison: one read": async (app, city) => app.msOf({ ...plainGet, isLocal: true }, app.newGatewayIn(city)),
};

/** The round trip from a city to a majority of the regions. */
const majorityTripMs = (city: City): number => median(three.map((region) => roundTripMs(city, region)));

/**
 * What etcd needs with the same round trips, if its leader is in `home`, the client's connection is open, and it checks
 * no token. The leader asks a majority for each linearizable read. A write also waits for one commit.
 */
const etcdReadMs = (city: City): number => roundTripMs(city, home) + majorityTripMs(hubOf(home));

/** @param measure gets a new deployment. @returns the median of its results. */
async function medianOf({ rounds, commitMs }: Model, measure: (app: QuietApp) => Promise<number>): Promise<string> {
  const measured: number[] = [];
  for (let seed = 1; seed <= rounds; seed += 1)
    measured.push(await measure(await QuietApp.deployed(seed, "cities", commitMs)));
  return whole(median(measured));
}

/** The nearest replica has served a read before, as in an app that is in use. Its first one also stores rows. */
async function timeUsualRead(app: QuietApp, call: Call, city: City): Promise<number> {
  await app.msOf(call, app.newGatewayIn(city));
  await app.world.run(3_000);
  return app.msOf(call, app.newGatewayIn(city));
}

/** Each read has an API token, and reaches a new gateway. */
export async function timeReadsInCities(model: Model): Promise<Table> {
  const table = [["New gateway and API token, ms", "Lookup", "Get", "The library's `get`", "etcd"]];
  for (const city of ["Virginia", "London", "Frankfurt", "Tokyo", "Sydney"] as const) {
    progress(`reads from ${city}`);
    const row: string[] = [city];
    for (const call of [calls.lookup, plainGet, libraryGet])
      row.push(await medianOf(model, async (app) => timeUsualRead(app, call, city)));
    table.push([...row, whole(etcdReadMs(city))]);
  }
  return table;
}

export async function timeProposalsInCities(model: Model): Promise<Table> {
  const table = [["Proposal from, ms", "Round trip to a majority", ...Object.keys(situations), "etcd"]];
  for (const city of cities) {
    progress(`proposals from ${city}`);
    const row = [city, whole(majorityTripMs(city))];
    for (const situation of Object.values(situations))
      row.push(await medianOf(model, async (app) => situation(app, city)));
    table.push([...row, whole(etcdReadMs(city) + model.commitMs)]);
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
export async function compareRegionSets({ rounds, commitMs }: Model): Promise<Table> {
  const table = [["Proposal from, ms", ...regionSets.map((regions) => `\`${regions.join(",")}\``)]];
  for (const city of cities) {
    progress(`sets of regions, from ${city}`);
    const row: string[] = [city];
    for (const regions of regionSets) {
      const measured: number[] = [];
      for (let seed = 1; seed <= rounds; seed += 1) {
        const app = await QuietApp.deployed(seed, regions, commitMs);
        measured.push(await app.msOf(localProposal, app.newGatewayIn(city)));
      }
      row.push(whole(median(measured)));
    }
    table.push(row);
  }
  return table;
}

/** Sends `count` proposals for different ids at once. @returns the calls that all objects get, and the rows that they write. */
async function countWork(
  { commitMs }: Model,
  prepare: (app: QuietApp) => Promise<GatewayNode>,
  count: number,
): Promise<readonly string[]> {
  const app = await QuietApp.deployed(1, "cities", commitMs);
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

export async function countWorkOfProposals(model: Model): Promise<Table> {
  const warm = async (app: QuietApp): Promise<GatewayNode> => warmUp(app, app.newGateway(home));
  const inSydney = async (app: QuietApp): Promise<GatewayNode> => app.newGatewayIn("Sydney");
  return [
    ["Inside your Worker", "Calls", "Of these, to `_system`", "Rows"],
    ["A proposal at a warm gateway in a region", ...(await countWork(model, warm, 1))],
    ["A proposal at a new gateway in Sydney", ...(await countWork(model, inSydney, 1))],
    ["1,000 proposals at once at that new gateway", ...(await countWork(model, inSydney, 1_000))],
  ];
}
