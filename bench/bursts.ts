/** `npm run bench -- bursts`: `Promise.all` of many large writes beside etcd, of small transactions, and over a slow line. */
import { Synod } from "../src/client/index.ts";
import { startSingle } from "../src/launcher/single.ts";
import { limits } from "../src/support/limits.ts";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { median } from "../test/support/measuring/report.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { pause } from "../test/support/processes/gateway.ts";
import type { Burst, Sent } from "./bursts/sender.ts";
import { startUplink } from "./bursts/uplink.ts";
import { startChild } from "./child.ts";
import { keysOf, progress, runBenchmark, timed, whole, withResources, type Report, type Run } from "./run.ts";
import { control, startControlled } from "./servers/controlled.ts";
import { installedEtcd, leaderOf } from "./servers/etcd.ts";

const timeout = 120;
const loads = {
  "2000x4": { count: 2_000, kib: 4, timeout },
  "1000x16": { count: 1_000, kib: 16, timeout },
  "1000x64": { count: 1_000, kib: 64, timeout },
  "50x1024": { count: 50, kib: 1_024, timeout },
  "10000x16": { count: 10_000, kib: 16 },
} as const;

interface LocalLoad {
  readonly title: string;
  readonly burst: Burst;
  /** The rate of the sender's uplink, in Mbit/s. Absent: unlimited. */
  readonly mbit?: number;
}

/** These bursts go to the one process of `synod start`, and have no counterpart in etcd. */
const localLoads = {
  transactions: { title: "`transact`, 15,000 small ones", burst: { call: "transact", count: 15_000, kib: 0, timeout } },
  "slow-line": {
    title: "`put`, 200 × 16 KiB over 2 Mbit/s",
    burst: { call: "put", count: 200, kib: 16, timeout: 45 },
    mbit: 2,
  },
} as const satisfies Record<string, LocalLoad>;
const loadNames = [...keysOf(loads), ...keysOf(localLoads)];
const calls = ["put", "enqueue", "decide"] as const;
const flags = {
  loads: `of ${loadNames.join(", ")}; numbers are calls x KiB (all)`,
  calls: `of ${calls.join(", ")} (all)`,
};

/** The other client's pause between its puts. */
const otherPauseMs = 100;

interface Measured extends Sent {
  /** The bytes that replicas have received from gateways, for each byte of the values. */
  readonly copies: number;
  readonly otherLongestMs: number;
  readonly otherFailures: number;
}

/** @returns a function that sends the burst, once the sender has warmed up. */
async function startSender(resources: Resources, system: string, url: string, burst: Burst) {
  const ask = await startChild<Sent>(resources, "bursts/sender.ts", [system, url, burst]);
  return async (): Promise<Sent> => ask("send");
}

async function measureEtcd(resources: Resources, burst: Burst): Promise<number> {
  const send = await startSender(resources, "etcd", await leaderOf(await startEtcdMembers(resources)), burst);
  const { ms, messages } = await send();
  if (messages.length > 0) progress(`etcd has failed, so its time is left out: ${messages.join("; ")}`);
  return messages.length > 0 ? Number.NaN : ms;
}

async function measureSynod(resources: Resources, burst: Burst): Promise<Measured> {
  const urls = (await startControlled(resources, { links: false })).regions.map(({ url }) => url);
  const [url = ""] = urls;
  const received = async (): Promise<number> =>
    (await Promise.all(urls.map(async (one) => control(one, "count")))).reduce((sum, bytes) => sum + bytes);
  const send = await startSender(resources, "synod", url, burst);
  const other = new Synod(url);
  const before = await received();
  const sending = send();
  let [otherLongestMs, otherFailures] = [0, 0];
  do {
    const ms = await timed(async () => other.put("other", "small").catch(() => (otherFailures += 1)));
    otherLongestMs = Math.max(otherLongestMs, ms);
  } while ((await Promise.race([sending, pause(otherPauseMs)])) === undefined);
  const copies = ((await received()) - before) / (burst.count * burst.kib * 1024);
  return { ...(await sending), copies, otherLongestMs, otherFailures };
}

async function measureLocal(resources: Resources, { burst, mbit }: LocalLoad) {
  const { url, stop } = await startSingle({ dataDir: null, port: 0 });
  resources.add(stop);
  const uplink = mbit === undefined ? null : await startUplink(resources, url, mbit);
  const send = await startSender(resources, "synod", uplink?.url ?? url, burst);
  const other = new Synod(url);
  resources.add(() => other.close());
  const { signal } = await other.lock("other", { ttl: 5 });
  const before = uplink?.bytes() ?? 0;
  const sent = await send();
  const copies = uplink === null ? 0 : (uplink.bytes() - before) / (burst.count * burst.kib * 1024);
  for (const message of sent.messages) progress(message);
  return { ...sent, copies, isLockLost: signal.aborted };
}

async function localRowOf(load: LocalLoad, rounds: number): Promise<readonly string[]> {
  const all = [];
  for (let round = 0; round < rounds; round += 1) all.push(await withResources(async (own) => measureLocal(own, load)));
  return [
    load.title,
    median(all.map(({ ms }) => ms / 1e3)).toFixed(1),
    whole(Math.max(...all.map(({ failures }) => failures.length))),
    load.mbit === undefined ? "" : Math.max(...all.map(({ copies }) => copies)).toFixed(2),
    all.some(({ isLockLost }) => isLockLost) ? "lost" : "kept",
  ];
}

function rowOf(burst: Burst, rounds: readonly Measured[], etcdMs: readonly number[]): readonly string[] {
  const { call, count, kib } = burst;
  const fixed = (values: readonly number[]): string => (values.some(Number.isNaN) ? "" : median(values).toFixed(1));
  const most = (of: (one: Measured) => number): number => Math.max(...rounds.map(of));
  const failed = (outcome: string): string => whole(most((one) => one.failures.filter((it) => it === outcome).length));
  // Calls that fail end early, so the ratio of times would flatter Synod.
  const ratios = rounds.map(({ ms, failures }, at) => (failures.length > 0 ? Number.NaN : ms / (etcdMs[at] ?? 0)));
  const otherFailures = most((one) => one.otherFailures);
  return [
    `\`${call}\`, ${whole(count)} × ${whole(kib)} KiB${burst.timeout === undefined ? ", default timeout" : ""}`,
    fixed(rounds.map(({ ms }) => ms / 1e3)),
    fixed(etcdMs.map((ms) => ms / 1e3)),
    fixed(ratios),
    fixed(rounds.map(({ ms, failures }) => ((count - failures.length) * kib * 1e3) / 1024 / ms)),
    failed("not-applied"),
    failed("unknown"),
    call === "decide" ? "" : most(({ copies }) => copies).toFixed(2),
    `${(most((one) => one.otherLongestMs) / 1e3).toFixed(1)}${otherFailures > 0 ? `, ${otherFailures} failed` : ""}`,
    rounds.some(({ isOwnLockLost }) => isOwnLockLost) ? "lost" : "kept",
  ];
}

async function measure({ isQuick, rounds, choices }: Run<keyof typeof flags>): Promise<Report> {
  const programs = [installedEtcd()];
  const head = ["Burst", "Synod, s", "etcd, s", "Times as long", "Useful MiB/s"];
  const failures = ["Failed: `not-applied`", "Failed: `unknown`"];
  const rows: (readonly string[])[] = [[...head, ...failures, "Copies", "Another client's longest put, s", "Own lock"]];
  const wanted = choices("calls", calls) ?? calls;
  const names = choices("loads", loadNames) ?? [
    ...keysOf(loads).slice(0, isQuick ? 2 : undefined),
    ...keysOf(localLoads),
  ];
  for (const name of keysOf(loads).filter((one) => names.includes(one))) {
    const load = loads[name];
    const applies = { put: true, enqueue: load.kib * 1024 <= limits.jobs.jobDataBytes, decide: !("timeout" in load) };
    const measured = new Map(wanted.filter((call) => applies[call]).map((call) => [call, [] as Measured[]]));
    const etcdMs: number[] = [];
    for (let round = 0; round < rounds && measured.size > 0; round += 1) {
      etcdMs.push(await withResources(async (own) => measureEtcd(own, { ...load, call: "put" })));
      for (const [call, all] of measured) {
        const one = await withResources(async (own) => measureSynod(own, { ...load, call }));
        progress([`${call} ${name}: ${whole(one.ms)} ms, ${one.failures.length} failed`, ...one.messages].join("\n  "));
        all.push(one);
      }
    }
    for (const [call, all] of measured) rows.push(rowOf({ ...load, call }, all, etcdMs));
  }
  const local: (readonly string[])[] = [["Burst", "Time, s", "Failed", "Copies on the line", "Another client's lock"]];
  for (const name of keysOf(localLoads).filter((one) => names.includes(one)))
    local.push(await localRowOf(localLoads[name], rounds));
  return { tables: { bursts: rows, "local-bursts": local }, programs };
}

await runBenchmark({
  name: "bursts",
  method: `One program begins all calls at once, with a timeout of ${timeout} s or the default, and holds a lock. Each burst gets three new processes. etcd gets puts from etcd3.
Copies: the bytes that replicas receive from gateways, for each byte of the values. Another client puts 5 bytes every ${otherPauseMs} ms.
The second table uses one process, and another client holds a lock with a ttl of 5 s. Calls over the slow line have 45 s.
Times and rates are medians of the rounds. The other columns show the worst round.`,
  rounds: 1,
  flags,
  measure,
});
