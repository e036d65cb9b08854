/** `npm run bench -- overload`: the calls that still succeed beyond a server's capacity, beside etcd. */
import { setTimeout } from "node:timers/promises";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { startHaproxy } from "../test/support/measuring/haproxy.ts";
import { median } from "../test/support/measuring/report.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { used, type System } from "../test/support/measuring/system.ts";
import { startChild } from "./child.ts";
import { calls, registerService, requestsFor, type Call } from "./overload/calls.ts";
import { attemptTimeoutMs, callTimeoutMs, Crowd } from "./overload/crowd.ts";
import { loads } from "./overload/loads.ts";
import type { Quiet } from "./overload/quiet-child.ts";
import { keysOf, progress, runBenchmark, whole, withResources, type Report, type Run } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";
import { startSynodCluster, startSynodProcess } from "./servers/synod.ts";

type LoadName = keyof typeof loads;

interface Server {
  readonly title: string;
  readonly start: (resources: Resources, checkout: string | undefined) => Promise<System>;
  readonly loads: readonly LoadName[];
}

async function startBehindHaproxy(resources: Resources, checkout: string | undefined): Promise<System> {
  const synod = await startSynodProcess(resources, checkout);
  return { ...synod, gateways: [await startHaproxy(resources, synod.gateways[0] ?? "")] };
}

const usualLoads = ["pause", "twice", "burst"] as const;
const servers = {
  process: { title: "one process", start: startSynodProcess, loads: usualLoads },
  cluster: { title: "three processes", start: startSynodCluster, loads: usualLoads },
  etcd: { title: "etcd", start: async (resources) => startEtcdMembers(resources), loads: usualLoads },
  proxy: { title: "one process behind HAProxy", start: startBehindHaproxy, loads: ["five-times"] },
} as const satisfies Record<string, Server>;

const flags = {
  servers: `of ${keysOf(servers).join(", ")} (all)`,
  calls: `of ${calls.join(", ")} (all)`,
  loads: `of ${keysOf(loads).join(", ")} (five-times behind the proxy, and the others elsewhere)`,
  connections: "the most that are open (9000 to one gateway, and 18000 to three)",
  checkout: "another checkout of Synod, which is measured instead of this one",
  "retry-after": "the clients wait as long as Retry-After says, instead of a second",
};
type OwnRun = Run<keyof typeof flags>;

const capacityCallers = 256;

interface Measured {
  readonly capacity: number;
  readonly share: number;
  readonly keptLock: boolean;
  readonly hasCrashed: boolean;
  readonly slowestPutMs: number;
  readonly attempts: Crowd["attempts"];
}

/** Waits until the system has worked off the last load, but at most for the timeout of a call. */
async function letDrain(system: System): Promise<void> {
  for (const until = performance.now() + callTimeoutMs; performance.now() < until;) {
    const before = used(system).cpuMs;
    await setTimeout(250);
    if (used(system).cpuMs - before < 50) return;
  }
}

/** Waits for a server that is starting again. */
async function untilReachable({ gateways: [url = ""] }: System): Promise<void> {
  for (const until = performance.now() + callTimeoutMs; performance.now() < until; await setTimeout(250)) {
    if ((await fetch(url, { method: "HEAD" }).catch(() => null)) !== null) return;
  }
  throw new Error(`${url} has not returned after the load`);
}

const pidsOf = ({ roots }: System): string => roots.map(({ pid }) => pid).join();

/** @returns the rows of one kind of call. Each kind gets new servers, so that it inherits no data or damage. */
async function rowsOf(run: OwnRun, resources: Resources, server: Server, call: Call): Promise<(readonly string[])[]> {
  const system = await server.start(resources, run.text("checkout"));
  await registerService(system);
  const { gateways, language } = system;
  const askQuiet = await startChild<Quiet>(resources, "overload/quiet-child.ts", { url: gateways[0], language });
  // The runtime takes two file descriptors for a connection, and the load generator one. Each may have 20,000.
  const connections = run.integer("connections", gateways.length === 1 ? 9_000 : 18_000);
  const withCrowd = async <Result>(task: (crowd: Crowd) => Promise<Result>): Promise<Result> => {
    await letDrain(system);
    const crowd = new Crowd(gateways, requestsFor(call, language), connections);
    return task(crowd).finally(() => crowd.close());
  };
  const rateIn = async (ms: number): Promise<number> =>
    withCrowd(async (crowd) => crowd.closedLoop(capacityCallers, ms));
  // The runtime compiles its hot code only after thousands of requests.
  await rateIn(language === "etcd" || run.isQuick ? 1_000 : 5_000);

  const results = new Map(
    (run.choices("loads", keysOf(loads)) ?? server.loads).map((name) => [name, [] as Measured[]]),
  );
  for (let round = 0; round < run.rounds; round += 1) {
    const capacity = await rateIn(run.isQuick ? 1_000 : 3_000);
    for (const [name, measured] of results) {
      const pids = pidsOf(system);
      await askQuiet("begin");
      const { share, successes, resumedAt, attempts } = await withCrowd(async (crowd) => ({
        ...(await loads[name].run({ system, crowd, capacity, heedsRetryAfter: run.isSet("retry-after") })),
        attempts: crowd.attempts,
      }));
      const { keptLock, puts } = await askQuiet("end");
      const slowestPutMs = Math.max(0, ...puts.filter(({ at }) => at >= resumedAt).map(({ ms }) => ms));
      await untilReachable(system);
      const hasCrashed = pidsOf(system) !== pids;
      const one = { capacity: Math.round(capacity), share, keptLock, hasCrashed, slowestPutMs, attempts };
      progress(`${server.title}, ${call}, ${name}: ${JSON.stringify({ ...one, successes })}`);
      measured.push(one);
    }
  }
  return Array.from(results, ([name, measured]) => [server.title, call, loads[name].title, ...cellsOf(measured)]);
}

function cellsOf(rounds: readonly Measured[]): readonly string[] {
  const medianOf = (figure: (one: Measured) => number): string => whole(median(rounds.map(figure)));
  const countOf = (holds: (one: Measured) => boolean): string => `${rounds.filter(holds).length} of ${rounds.length}`;
  return [
    medianOf(({ capacity }) => capacity),
    `${medianOf(({ share }) => 100 * share)} %`,
    ...(["not-applied", "timeout", "error", "unsent"] as const).map((ending) =>
      medianOf(({ attempts }) => attempts[ending]),
    ),
    countOf(({ hasCrashed }) => hasCrashed),
    countOf(({ keptLock }) => keptLock),
    medianOf(({ slowestPutMs }) => slowestPutMs),
  ];
}

async function measure(run: OwnRun): Promise<Report> {
  const chosen = run.choices("servers", keysOf(servers)) ?? keysOf(servers);
  const programs = chosen.includes("etcd") ? { programs: [installedEtcd()] } : {};
  const attempts = ["Refused", "Timed out", "Other errors", "No free connection"];
  const harms = ["Crashed", "Lock kept", "Slowest quiet put, ms"];
  const rows = [["Server", "Calls", "Load", "Capacity", "Goodput", ...attempts, ...harms]];
  for (const name of chosen) {
    for (const call of run.choices("calls", calls) ?? calls) {
      const more = await withResources(async (resources) => rowsOf(run, resources, servers[name], call));
      rows.push(...more.map((row) => [...row]));
    }
  }
  return { tables: { overload: rows }, ...programs };
}

await runBenchmark({
  name: "overload",
  method: `Clients of plain HTTP begin calls at a fixed rate. They give up an attempt after ${attemptTimeoutMs / 1_000} s and a call after ${callTimeoutMs / 1_000} s, and retry after about a second.
The capacity is the rate of ${capacityCallers} callers that each wait for their answer. Goodput is the calls that succeed in time: from 5 s after a
pause as a share of the offered rate, and otherwise of the capacity or of the burst. The next four columns count attempts.
A quiet client holds a lock, and puts a key once a second. Needs etcd, haproxy, and 20,000 file descriptors.`,
  rounds: 5,
  flags,
  switches: ["retry-after"],
  measure,
});
