/**
 * `npm run bench -- fleet`: simulates many service instances in virtual time. Measures the cost of registrations and
 * renewals, how long dead instances stay listed, the mass expiry guard, and which clients a change wakes. Exits with 1
 * if a lookup misses an instance that it must contain.
 */
import { Fleet, renewEveryMs, ttlMs } from "./fleet/fleet.ts";
import { fewDied, lostLeader, mostDied, mostReturned, registered, renewed, woken } from "./fleet/scenarios.ts";
import { progress, runBenchmark, type Report, type Run } from "./run.ts";

const watchers = 1_000;

const number = (value: number): string => value.toLocaleString("en-US", { maximumFractionDigits: 1 });
const seconds = (ms: number | null): string => (ms === null ? "never" : `${(ms / 1000).toFixed(0)} s`);
const between = (firstMs: number | null, lastMs: number | null): string => `${seconds(firstMs)} to ${seconds(lastMs)}`;

const must = (what: string, holds: boolean): void => {
  if (holds) return;
  process.exitCode = 1;
  console.error(`WRONG: ${what}`);
};
const missed = (where: string, missing: number, { failed }: Fleet): void => {
  must(`${where}: a lookup missed an instance ${missing} times`, missing === 0);
  must(`${where}: ${failed} tasks failed`, failed === 0);
};

async function measure({ isQuick, integer }: Run<"instances" | "minutes">): Promise<Report> {
  const [instances, minutes] = [integer("instances", isQuick ? 1_000 : 10_000), integer("minutes", isQuick ? 1 : 10)];
  const shape = { instances, services: Math.max(1, Math.round(instances / 500)), seed: 1, lookMs: 1_000 };
  const together = { ...shape, perRequest: 1_000 };
  progress("registering and renewing");
  const half = new Fleet(together);
  await registered(half);
  const steady = await renewed(half, minutes * 60_000);
  missed("renewing", steady.missing, half);

  progress("waking blocked lookups");
  const told = await woken(half, watchers);
  must("a renewal woke a client", told.byRenewals === 0);
  must(
    "a change woke others than its own",
    told.ofOne.own === told.ofOne.expected && told.ofOne.all === told.ofOne.own,
  );
  must("a change woke a client twice", told.ofOne.times === told.ofOne.own && told.ofAll.times === watchers);
  must("a change did not wake a client", told.ofAll.waiters === watchers);

  progress("the leader's region goes down");
  const lost = await lostLeader(half, 20_000);
  missed("the leader's region goes down", lost.missing, half);
  must("no other replica leads", lost.moved);

  progress("half of it dies");
  const few = await fewDied(half, 0.5);
  missed("half dies", few.missing, half);
  must("half dies: not all of them went", few.allGoneMs !== null && few.leasesLeft === instances - few.silenced);

  progress("nine tenths die");
  const most = new Fleet(together);
  await registered(most);
  await most.pass(3 * renewEveryMs);
  const held = await mostDied(most, 0.9);
  missed("nine tenths die", held.missing, most);
  must("nine tenths die: a renewing instance became suspect", held.wronged === 0);
  must("nine tenths die: not all were suspected", held.allSuspectMs !== null);
  must(
    "nine tenths die: not all of them went",
    held.allGoneMs !== null && held.leasesLeft === instances - held.silenced,
  );

  progress("nine tenths die and come back");
  const back = new Fleet(together);
  await registered(back);
  await back.pass(3 * renewEveryMs);
  const healed = await mostReturned(back, 0.9);
  missed("nine tenths come back", healed.missing, back);
  must("nine tenths come back: some are suspects for ever", healed.clearedMs !== null && healed.wronged === 0);
  must("nine tenths come back: not all are there", healed.leasesLeft === instances);

  const rows = [
    [`With ${number(instances)} instances`, "Result"],
    [`requests for ${number(steady.renewals)} renewals`, number(steady.requests)],
    ["rows that these renewals write at each replica", number(steady.rows)],
    ["half of the instances fail: they are removed after", between(few.firstGoneMs, few.allGoneMs)],
    ["nine tenths fail: they become suspect after", between(held.firstSuspectMs, held.allSuspectMs)],
    ["they are removed after", between(held.firstGoneMs, held.allGoneMs)],
    ["if they come back after a minute, none is suspect after another", seconds(healed.clearedMs)],
  ];
  return { tables: { fleet: rows } };
}

await runBenchmark({
  name: "fleet",
  method: `The real gateways, replicas and acceptors of three regions, in the simulator's virtual time. A service has 500 instances.
The ttl is ${ttlMs / 1000} s. Instances renew every ${renewEveryMs / 1000} s, up to 1,000 in a request.`,
  flags: { instances: "how many instances register (10000)", minutes: "how long they renew (10)" },
  measure,
});
