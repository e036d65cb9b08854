/** `npm run bench -- lookups`: the rates of lookups, of reads of undecided ids and of the time, beside etcd and Consul. */
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { median } from "../test/support/measuring/report.ts";
import { used, type System } from "../test/support/measuring/system.ts";
import { inTurns, medianRatio } from "./comparison.ts";
import { http, manyConnections } from "./http/loads.ts";
import { runWrk, type Turn } from "./http/wrk.ts";
import { consulRegistry, etcdRegistry, synodRegistry, type HttpRequest, type Registry } from "./lookups/registries.ts";
import { progress, runBenchmark, times, whole, type Report, type Run } from "./run.ts";
import { installedConsul, startConsulServers } from "./servers/consul.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster } from "./servers/synod.ts";

type Side = Registry & Omit<System, "language">;

interface Load {
  readonly name: string;
  readonly connections: number;
  /** Undefined if the system lacks the feature. */
  readonly requestOf: (side: Side) => HttpRequest | undefined;
}

interface Measured {
  readonly perSecond: number;
  /** The processor time of all servers for one request. */
  readonly cpuMs: number;
}

const serviceOf = (size: number): string => `web-${size}`;

const lookups = (size: number, connections: number): Load => ({
  name: `lookups of ${whole(size)} instances`,
  connections,
  requestOf: (side) => side.lookup(serviceOf(size)),
});
const undecided: Load = {
  name: "reads of an undecided id",
  connections: manyConnections,
  requestOf: (side) => side.undecided,
};

const sizes = [3, 100, 1_000];
const loads: readonly Load[] = [
  lookups(3, 1),
  lookups(3, manyConnections),
  lookups(100, manyConnections),
  lookups(1_000, 12),
  undecided,
  { name: "the time", connections: manyConnections, requestOf: (side) => side.time },
];

async function ask(gateway: string | undefined, { method, path, body }: HttpRequest): Promise<unknown> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${gateway}${path}`, { method, headers, body: body ?? null });
  if (!response.ok) throw new Error(`${gateway}${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

/** Registers a service through one server. Then verifies at another that the measured lookup returns all instances. */
async function register(side: Side, size: number): Promise<void> {
  const service = serviceOf(size);
  const common = { address: "127.0.0.1", tags: ["blue", "v2"], meta: { zone: "a" } };
  const unsent = times(size, (at) =>
    side.register(service, { instance: `${service}-${at}`, port: 8_000 + at, ...common }),
  );
  while (unsent.length > 0)
    await Promise.all(unsent.splice(0, 50).map(async (request) => ask(side.gateways[0], request)));
  const found = side.instancesIn(await ask(side.gateways.at(-1), side.lookup(service))).length;
  if (found !== size) throw new Error(`${side.name} has ${found} of ${size} instances`);
}

async function send({ resources }: Run, side: Side, request: HttpRequest, turn: Turn): Promise<Measured> {
  const { method, path, body, status } = request;
  const before = used(side).cpuMs;
  const { perSecond, operations } = await runWrk(resources, side.gateways, [http(method, path, body)], turn, status);
  return { perSecond, cpuMs: (used(side).cpuMs - before) / operations };
}

/** The rows of one load, in the table of rates and in the table of processor times. */
interface Rows {
  readonly rates: readonly string[];
  readonly costs: readonly string[];
}

/** @param sides Synod first. */
async function rowsOf(run: Run, sides: readonly Side[], { name, connections, requestOf }: Load): Promise<Rows> {
  progress(`${name}, ${connections}`);
  const turns = sides.map((side) => async (round: number): Promise<Measured | null> => {
    const request = requestOf(side);
    if (request === undefined) return null;
    // The runtime evicts objects that are idle during the rivals' turns.
    if (!run.isQuick) await send(run, side, request, { connections, seconds: 1, round });
    return send(run, side, request, { connections, seconds: 2, round });
  });
  const results = (await inTurns(run.rounds, turns)).map((rounds) => rounds.filter((one) => one !== null));

  const [own = [], ...rivals] = results.map((rounds) => rounds.map(({ perSecond }) => perSecond));
  const compared = rivals.flatMap((rates) =>
    rates.length === 0 ? ["", ""] : [whole(median(rates)), medianRatio(own, rates).toFixed(2)],
  );
  const costs = results.map((rounds) =>
    rounds.length === 0 ? "" : median(rounds.map(({ cpuMs }) => cpuMs)).toFixed(2),
  );
  const load = [name, whole(connections)];
  return { rates: [...load, whole(median(own)), ...compared], costs: [...load, ...costs] };
}

async function measure(run: Run): Promise<Report> {
  const programs = [installedEtcd()];
  const synod = { ...synodRegistry, ...(await startSynodCluster(run.resources)) };
  const rivals: Side[] = [{ ...etcdRegistry, ...(await startEtcdMembers(run.resources)) }];
  const consul = installedConsul();
  if (consul === null) progress("Consul is not on the PATH, so only etcd is compared");
  else {
    programs.push(consul);
    rivals.push({ ...consulRegistry, ...(await startConsulServers(run.resources)) });
  }
  const sides = [synod, ...rivals];
  progress("warm-up");
  for (const side of sides) for (const size of sizes) await register(side, size);
  // The runtime compiles its hot code only after thousands of requests. The rivals are compiled in advance.
  const warmUp = { connections: manyConnections, seconds: run.isQuick ? 2 : 15, round: 0 };
  for (const request of [synod.undecided, synod.lookup(serviceOf(3))]) await send(run, synod, request, warmUp);

  const heads: Rows = {
    rates: ["Per second", "Clients", "Synod", ...rivals.flatMap(({ name }) => [name, "Ratio"])],
    costs: ["Processor time for each, ms", "Clients", ...sides.map(({ name }) => name)],
  };
  const rows = [heads];
  for (const load of loads) rows.push(await rowsOf(run, sides, load));
  return {
    tables: { lookups: rows.map(({ rates }) => rates), "lookup-costs": rows.map(({ costs }) => costs) },
    programs,
  };
}

await runBenchmark({
  name: "lookups",
  method: `Three processes of each system, without distance. wrk sends linearizable reads over plain HTTP.
Needs etcd and wrk. Consul is compared if it is on the PATH.`,
  rounds: 3,
  measure,
});
