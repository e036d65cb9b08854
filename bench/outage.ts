/** `npm run bench -- outage`: what callers notice when a region or a replica hangs. */
import { median } from "../test/support/measuring/report.ts";
import { callTitles, etcdCalls, etcdPatienceMs, type CallName } from "./outage/calls.ts";
import { faults, measureHang, steadyCallers, traffics, type Hang, type Noticed } from "./outage/hang.ts";
import { startEtcdTarget, startSynodTarget, type Target } from "./outage/targets.ts";
import { keysOf, progress, runBenchmark, times, whole, type Report, type Run, type Spread } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";

const starts = { synod: startSynodTarget, etcd: startEtcdTarget };

interface Row {
  readonly fault: Hang["fault"];
  readonly call: CallName;
}

interface Planned extends Hang {
  readonly system: keyof typeof starts;
}

type Measured = Planned & Noticed;

const flags = {
  calls: `of ${keysOf(callTitles).join(", ")} (all for the fault "leader", put for the others)`,
  faults: `of ${keysOf(faults).join(", ")} (all)`,
  traffic: "of lone, steady (both)",
  systems: "of synod, etcd (both)",
  seconds: "the least duration of a hang (6)",
  clusters: "the clusters of each system that are measured at the same time (2)",
};

function exists({ system, call, fault, traffic }: Planned): boolean {
  if (fault === "asleep") return system === "synod" && traffic === "lone";
  return system === "synod" || (call in etcdCalls && faults[fault].scope === "region");
}

/** Takes hangs from `waiting` until none is left. */
async function measureAt(target: Target, waiting: Planned[], measured: Measured[]): Promise<void> {
  for (let hang = waiting.shift(); hang !== undefined; hang = waiting.shift()) {
    const name = `${hang.system}, ${hang.fault}, ${hang.call}, ${hang.traffic}, round ${hang.round + 1}`;
    let noticed: Noticed | null = null;
    for (let tries = 0; noticed === null && tries < 5; tries += 1) noticed = await measureHang(target, hang);
    if (noticed === null) throw new Error(`${name}: the leadership moves even without a hang`);
    const errors = hang.system === "synod" ? [...new Set(noticed.errors.map(String))] : [];
    progress([`${name}: ${whole(noticed.longestMs)} ms`, ...errors].join("; "));
    measured.push({ ...hang, ...noticed });
  }
}

function reportOf(rows: readonly Row[], measured: readonly Measured[]): Report {
  const of = ({ fault, call }: Row, system: Planned["system"]): readonly Measured[] =>
    measured.filter((one) => one.system === system && one.fault === fault && one.call === call);
  const spreadOf = (row: Row, system: Planned["system"], traffic: Hang["traffic"]): Spread | undefined => {
    const longest = of(row, system).flatMap((one) => (one.traffic === traffic ? one.longestMs : []));
    return longest.length === 0 ? undefined : { medianMs: median(longest), worstMs: Math.max(...longest) };
  };
  const cellsOf = (row: Row): readonly string[] => {
    const usualMs = median(of(row, "synod").map((one) => one.usualMs));
    const spreads = keysOf(traffics).flatMap((traffic) =>
      keysOf(starts).map((system) => spreadOf(row, system, traffic)),
    );
    return [
      callTitles[row.call],
      Number.isNaN(usualMs) ? "" : whole(usualMs),
      ...spreads.map((one) => (one === undefined ? "" : `${whole(one.medianMs)} (${whole(one.worstMs)})`)),
      String(of(row, "synod").flatMap(({ errors }) => errors).length),
    ];
  };
  const head = [
    "Call",
    "Synod without a hang",
    "Lone caller: Synod",
    "etcd",
    "Steady traffic: Synod",
    "etcd",
    "Synod's errors",
  ];
  const [main, others] = [
    rows.filter(({ fault }) => fault === "leader"),
    rows.filter(({ fault }) => fault !== "leader"),
  ];
  return {
    tables: {
      ...(main.length > 0 && { outage: [head, ...main.map(cellsOf)] }),
      ...(others.length > 0 && {
        "other-outages": [["What hangs", ...head], ...others.map((row) => [faults[row.fault].title, ...cellsOf(row)])],
      }),
    },
    pauses: main.flatMap((row) => {
      const [synod, etcd] = keysOf(starts).map((system) => spreadOf(row, system, "steady"));
      return synod === undefined ? [] : { call: callTitles[row.call], synod, etcd };
    }),
  };
}

async function measure({ resources, isQuick, rounds, integer, choices }: Run<keyof typeof flags>): Promise<Report> {
  const calls = choices("calls", keysOf(callTitles));
  const rows = (choices("faults", keysOf(faults)) ?? keysOf(faults)).flatMap((fault) =>
    (calls ?? (fault === "leader" ? keysOf(callTitles) : (["put"] as const))).map((call) => ({ fault, call })),
  );
  const systems = choices("systems", keysOf(starts)) ?? keysOf(starts);
  const kinds = choices("traffic", keysOf(traffics)) ?? keysOf(traffics);
  const [seconds, clusters] = [integer("seconds", isQuick ? 3 : 6), integer("clusters", 2)];
  const programs = systems.includes("etcd") ? { programs: [installedEtcd()] } : {};
  const hangs = times(rounds, (round) =>
    rows.flatMap((row) => kinds.map((traffic) => ({ ...row, traffic, round, seconds }))),
  ).flat();
  const lanes: { readonly target: Target; readonly waiting: Planned[] }[] = [];
  // All clusters start first, because a start takes the whole processor.
  for (const system of systems) {
    const waiting = hangs.map((hang) => ({ ...hang, system })).filter(exists);
    for (const _ of waiting.slice(0, clusters)) lanes.push({ target: await starts[system](resources), waiting });
  }
  const measured: Measured[] = [];
  await Promise.all(lanes.map(async ({ target, waiting }) => measureAt(target, waiting, measured)));
  return { ...reportOf(rows, measured), ...programs };
}

await runBenchmark({
  name: "outage",
  method: `Three region processes, or three members of etcd, with round trips of 60, 80 and 100 ms. A region hangs by SIGSTOP.
The figure is the longest call of any caller in a healthy region, in ms: the median of the rounds, and the worst round.
Steady traffic has ${steadyCallers} callers in each region. If only a replica hangs, the lone caller uses the gateway beside it.
A caller repeats a failed call, and the time runs on. etcd's callers give a request up after ${etcdPatienceMs} ms.
The first table is for the leader's region.`,
  rounds: 3,
  flags,
  measure,
});
