/** `npm run bench -- cold`: single requests of a quiet app, far cities and sales, in the simulator's virtual time. */
import { usualCommitMs } from "../test/sim/gray/deployment.ts";
import { calls, home, QuietApp, type Call } from "../test/sim/gray/quiet-app.ts";
import { digestAtOnce } from "../test/support/gateway/http.ts";
import { median } from "../test/support/measuring/report.ts";
import {
  compareRegionSets,
  countWorkOfProposals,
  timeProposalsInCities,
  timeReadsInCities,
  type Model,
} from "./cold/cities.ts";
import { measureSales } from "./cold/sales.ts";
import { runBenchmark, whole, type Report, type Run, type Table } from "./run.ts";

const usualStartMs = 300;
const usualVisitors = 2_000;
const usualGateways = 10;
const parts = ["regions", "reads", "cities", "sets", "sales"] as const;

/** Brings a deployment into one state. @returns the time of the call in ms. */
type Situation = (app: QuietApp, call: Call, startMs: number) => Promise<number>;

const situations: Readonly<Record<string, Situation>> = {
  async "Warm gateway"(app, call) {
    const gateway = app.newGateway();
    await app.msOf({ ...calls.proposal, path: "/decisions/earlier" }, gateway);
    await app.msOf(calls.put, gateway);
    await app.world.run(1_000);
    return app.msOf(call, gateway);
  },
  async "New gateway"(app, call) {
    return app.msOf(call);
  },
  async "New gateway, objects asleep"(app, call, startMs) {
    await app.sleep(() => startMs);
    return app.msOf(call);
  },
  async "New gateway, nearest region hangs"(app, call) {
    app.hangRegion(home);
    return app.msOf(call);
  },
  async "The same after the takeover"(app, call) {
    app.hangRegion(home);
    await app.msOf(calls.put);
    await app.world.run(1_000);
    return app.msOf(call);
  },
  async "New gateway, asleep and hanging"(app, call, startMs) {
    await app.sleep(() => startMs);
    app.hangRegion(home);
    return app.msOf(call);
  },
};

async function timeCallsInRegion({ rounds, commitMs }: Model, startMs: number): Promise<Table> {
  const table = [["Simulated, ms", ...Object.keys(situations)]];
  for (const [name, call] of Object.entries(calls)) {
    const row = [name];
    for (const situation of Object.values(situations)) {
      const times: number[] = [];
      for (let seed = 1; seed <= rounds; seed += 1)
        times.push(await situation(await QuietApp.deployed(seed, "atlantic", commitMs), call, startMs));
      row.push(whole(median(times)));
    }
    table.push(row);
  }
  return table;
}

async function measure({
  rounds,
  isQuick,
  integer,
  choices,
}: Run<"commit" | "start" | "visitors" | "seed" | "gateways" | "known" | "only">): Promise<Report> {
  digestAtOnce();
  const chosen = choices("only", parts) ?? parts;
  const tables: Record<string, Table> = {};
  const model = { rounds, commitMs: integer("commit", usualCommitMs) };
  if (chosen.includes("regions")) tables["cold"] = await timeCallsInRegion(model, integer("start", usualStartMs));
  if (chosen.includes("reads")) tables["cold-reads"] = await timeReadsInCities(model);
  if (chosen.includes("cities")) {
    tables["cities"] = await timeProposalsInCities(model);
    tables["proposal-work"] = await countWorkOfProposals(model);
  }
  if (chosen.includes("sets")) tables["region-sets"] = await compareRegionSets(model);
  if (chosen.includes("sales")) {
    const knownMs = integer("known", 0);
    tables["sales"] = await measureSales({
      visitors: integer("visitors", isQuick ? 200 : usualVisitors),
      seed: integer("seed", 1),
      commitMs: model.commitMs,
      inEachCity: integer("gateways", usualGateways),
      knownMs: knownMs === 0 ? null : knownMs,
    });
  }
  return { tables };
}

await runBenchmark({
  name: "cold",
  method: `Simulated: a write to disk takes ${usualCommitMs} ms on average, and computing no time.
In the first table, each request has an API token, and round trips between regions take 66, 84 and 140 ms.
The other tables have the round trips of test/support/cities.ts. etcd's times are calculated from the same assumptions.
In a sale, all visitors arrive within a second, and an object takes one call each ms.
Each visitor reaches a new gateway, unless the row gives the gateways in each city.`,
  rounds: 9,
  flags: {
    only: `which tables are measured: ${parts.join(", ")}`,
    commit: `the mean ms of a write to disk (${usualCommitMs})`,
    start: `the ms that a sleeping object needs to start (${usualStartMs})`,
    seed: "selects the cities and the moments of a sale (1)",
    gateways: `the gateways in each city, in the sales whose visitors share gateways (${usualGateways})`,
    known: "those gateways have seen the API token this many ms before the sale (never)",
    visitors: `the size of a sale (${usualVisitors})`,
  },
  measure,
});
