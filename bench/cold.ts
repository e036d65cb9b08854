/** `npm run bench -- cold`: single requests of a quiet app, in the simulator's virtual time. */
import { calls, home, QuietApp, type Call } from "../test/sim/gray/quiet-app.ts";
import { digestAtOnce } from "../test/support/gateway/http.ts";
import { median } from "../test/support/measuring/report.ts";
import { runBenchmark, whole, type Report, type Run } from "./run.ts";

const usualStartMs = 300;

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

async function measure({ rounds, integer }: Run<"start">): Promise<Report> {
  digestAtOnce();
  const startMs = integer("start", usualStartMs);
  const table = [["Simulated, ms", ...Object.keys(situations)]];
  for (const [name, call] of Object.entries(calls)) {
    const row = [name];
    for (const situation of Object.values(situations)) {
      const times: number[] = [];
      for (let seed = 1; seed <= rounds; seed += 1)
        times.push(await situation(await QuietApp.deployed(seed), call, startMs));
      row.push(whole(median(times)));
    }
    table.push(row);
  }
  return { tables: { cold: table } };
}

await runBenchmark({
  name: "cold",
  method:
    "Simulated: each request has an API token. Round trips between regions take 66, 84 and 140 ms, a write to disk 20 ms on average, and computing no time.",
  rounds: 9,
  flags: { start: `the ms that a sleeping object needs to start (${usualStartMs})` },
  measure,
});
