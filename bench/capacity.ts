/** `npm run bench -- capacity`: what one namespace takes in a model of Cloudflare, in the simulator's virtual time. */
import { usualCommitMs } from "../test/sim/gray/deployment.ts";
import { runLoad, type Load, type LoadResult } from "../test/sim/overload/load.ts";
import { digestAtOnce } from "../test/support/gateway/http.ts";
import { median } from "../test/support/measuring/report.ts";
import { progress, runBenchmark, whole, type Report, type Run } from "./run.ts";

const client = "fixed retries";
const pauseMs = 5_000;

const loads: readonly Load[] = [
  { kind: "proposals", perSecond: 450, gateways: "new", client },
  { kind: "proposals", perSecond: 600, gateways: "new", client, scale: 40 },
  { kind: "proposals", perSecond: 250, gateways: "new", client, pauseMs },
  { kind: "proposals", perSecond: 350, gateways: "new", client, pauseMs },
  { kind: "proposals", perSecond: 350, gateways: "new", client: "library", pauseMs },
  { kind: "proposals", perSecond: 100, gateways: "new", client: "no retries", stallShare: 0.2, forMs: 120_000 },
  { kind: "puts", perSecond: 300, gateways: "new", client, pauseMs },
  { kind: "lookups", perSecond: 300, gateways: "new", client, pauseMs },
  { kind: "lookups", perSecond: 500, gateways: "new", client, pauseMs },
  { kind: "proposals", perSecond: 350, gateways: 200, client, pauseMs },
  { kind: "proposals", perSecond: 1_000, gateways: 200, client },
  { kind: "puts", perSecond: 1_000, gateways: 200, client, pauseMs },
  { kind: "lookups", perSecond: 3_000, gateways: 800, client, scale: 40 },
];

function faultOf({ pauseMs: ms, stallShare }: Load): string {
  if (ms !== undefined) return `a pause of ${ms / 1_000} s`;
  return stallShare === undefined ? "none" : `${100 * stallShare} % of calls stall`;
}

const cellsOf = (load: Load): string[] => [
  `${whole(load.perSecond)} ${load.kind}`,
  String(load.gateways),
  load.client,
  faultOf(load),
];

async function measure({ rounds, isQuick, text }: Run<"only">): Promise<Report> {
  digestAtOnce();
  const table = [["Calls a second", "Gateways", "Clients", "Fault", "Goodput, %", "Failed, %", "Calls for each"]];
  for (const load of loads) {
    const name = cellsOf(load).join(", ");
    if (!name.includes(text("only") ?? "")) continue;
    progress(name);

    const modelled: Load = { ...load, commitMs: usualCommitMs, ...(isQuick && { scale: 100 }) };
    const results: LoadResult[] = [];
    for (let seed = 1; seed <= rounds; seed += 1) results.push(await runLoad(modelled, seed));

    const goodput = median(results.map((one) => 100 * one.goodput));
    const failed = median(results.map((one) => 100 * one.failedShare));
    const calls = median(results.map((one) => one.callsForEach));
    table.push([...cellsOf(load), whole(goodput), failed.toFixed(1), calls.toFixed(1)]);
  }
  return { tables: { capacity: table } };
}

await runBenchmark({
  name: "capacity",
  method: `Simulated: each object takes 1,000 calls a second, and further calls wait in a queue without an end.
A write to disk takes ${usualCommitMs} ms on average.
Calls begin at a fixed rate for 60 s. A pause stops all objects, 10 s after the start. Clients retry for 15 s.
Goodput is the successes in the second half, divided by the calls that begin in it. A backlog can lift it above 100 %.
A run is to scale: it has a 20th or a 40th of the calls and gateways, and its objects are as much slower.
Each run fails if an acknowledged write is lost, or if a write with the outcome not-applied is stored.`,
  rounds: 1,
  flags: { only: 'runs the loads with this text in their first four cells, such as "350 proposals, new"' },
  measure,
});
