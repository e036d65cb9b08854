/** `npm run bench -- namespaces`: the time and calls of scheduled backups with many tenants, and the heap with large ones. */
import { randomBytes } from "node:crypto";
import { limits } from "../src/support/limits.ts";
import { home, Tenants, type Conditions, type MeasuredRun } from "./namespaces/tenants.ts";
import { progress, runBenchmark, times, whole, type Table } from "./run.ts";

const cases = ["keys", "decisions", "small"] as const;
const largeTenants = 16;
/** Cloudflare's default on the paid plan. */
const paidSubrequests = 10_000;
const head = ["Written", "Unchanged", "Postponed", "Failed", "Simulated s", "Subrequests for each"];

function rowOf(name: string, run: MeasuredRun, ...more: readonly string[]): string[] {
  const { written, unchanged, postponed, failed, tookMs, calls } = run;
  const counts = [written, unchanged, postponed, failed].map(({ length }) => whole(length));
  const row = [
    name,
    ...counts,
    whole(tookMs / 1000),
    (calls / (written.length + unchanged.length)).toFixed(1),
    ...more,
  ];
  progress([...row, failed[0]?.message ?? ""].join("  "));
  return row;
}

async function smallTenants(count: number, usual: Conditions): Promise<Table> {
  const tenants = new Tenants(count);
  const subrequests = Math.max(paidSubrequests, count * limits.backup.callsPerBackup);
  const rows = [[`${whole(count)} small namespaces`, ...head]];
  const change = async (): Promise<void> => tenants.put(["/kv/a"], () => "1");
  const measure = async (name: string, hanging?: string): Promise<void> => {
    await tenants.sleep();
    rows.push(rowOf(name, await tenants.backUp({ ...usual, subrequests, hanging })));
  };
  await change();
  await measure("new");
  await measure("unchanged");
  await change();
  await measure("changed");
  await change();
  await measure("changed, with an old backup to delete, while the nearest region hangs", home);
  return rows;
}

function usedBytes(): number {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

function liveBytes(): number {
  if (globalThis.gc === undefined) throw new Error("this benchmark needs --expose-gc");
  globalThis.gc();
  return usedBytes();
}

async function largeRow(
  kind: "keys" | "decisions",
  bytes: number,
  valueBytes: number,
  usual: Conditions,
): Promise<string[]> {
  const tenants = new Tenants(largeTenants);
  const paths = times(bytes / valueBytes, (at) => `/${kind === "keys" ? "kv" : kind}/${at}`);
  await tenants.put(paths, () => randomBytes(valueBytes).toString("base64").slice(0, valueBytes));
  await tenants.sleep();
  const before = liveBytes();
  let peak = before;
  const sample = (): void => {
    if (usedBytes() > peak) peak = Math.max(peak, liveBytes());
  };
  const run = await tenants.backUp({ ...usual, sample });
  return rowOf(`in ${kind}`, run, whole((peak - before) / 1e6));
}

await runBenchmark({
  name: "namespaces",
  method: `Simulated: a round trip between two of the three regions takes 100 ms. Computing and writes to disk take no time.
Six calls of R2 can be open at once, and any number of calls of objects.
All objects are evicted before each run. A small namespace has one key.
The heap includes buffers, and is sampled after garbage collections. The run shares it with all objects.`,
  flags: {
    only: `some of the cases: ${cases.join(", ")}`,
    count: "the number of small namespaces (2000)",
    megabytes: "the size of each large namespace (20)",
    value: "the bytes of each random value in a large namespace (50000)",
    bucket: "the ms in which R2 answers (100)",
    start: "the ms that a sleeping object needs to start (0)",
  },
  async measure({ isQuick, integer, choices }) {
    const usual = { subrequests: paidSubrequests, bucketMs: integer("bucket", 100), startMs: integer("start", 0) };
    const chosen: readonly (typeof cases)[number][] = choices("only", cases) ?? cases;
    const megabytes = integer("megabytes", isQuick ? 1 : 20);
    const large = [[`${largeTenants} namespaces of ${megabytes} MB`, ...head, "Growth of the heap, MB"]];
    for (const kind of chosen.filter((one) => one !== "small"))
      large.push(await largeRow(kind, megabytes * 1e6, integer("value", 50_000), usual));
    const tables: Record<string, Table> = large.length > 1 ? { large } : {};
    if (chosen.includes("small")) tables["small"] = await smallTenants(integer("count", isQuick ? 50 : 2_000), usual);
    return { tables };
  },
});
