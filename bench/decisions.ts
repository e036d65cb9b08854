/** `npm run bench -- decisions`: a scheduled backup and a change of regions with many decisions. */
import {
  MemoryArchive,
  moveWhileListing,
  runSchedule,
  withDecisions,
} from "../test/unit/workers/features/decisions/many.ts";
import { progress, runBenchmark, whole } from "./run.ts";

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

async function backups(count: number): Promise<string[][]> {
  const deployment = await withDecisions(count);
  const archive = new MemoryArchive();
  const rows = [[`Scheduled backup of ${whole(count)} decisions`, "Result", "Calls"]];
  for (const name of ["first run", "second run"]) {
    progress(name);
    const { failed, written, calls } = await runSchedule(deployment, archive);
    rows.push([name, failed[0]?.message ?? (written.length > 0 ? "written" : "unchanged"), whole(calls)]);
  }
  return rows;
}

async function move(count: number): Promise<string[][]> {
  progress("change of regions");
  const deployment = await withDecisions(count);
  const { tookMs, lists, failed, copiesPerPage } = await moveWhileListing(deployment, count, ["wnam", "enam", "apac"]);
  return [
    [`Change of regions with ${whole(count)} decisions`, ""],
    ["time of the change", seconds(tookMs)],
    ["copies of each page", copiesPerPage.toFixed(2)],
    ["failed lists", `${failed.length} of ${lists.length}`],
    ["time in failed lists", seconds(failed.reduce((sum, list) => sum + list.tookMs, 0))],
    ["longest list", seconds(Math.max(...lists.map((list) => list.tookMs)))],
  ];
}

await runBenchmark({
  name: "decisions",
  method: `Decisions with ids of 36 bytes and values of 16 bytes, written directly into the databases of three regions.
The gateway and all objects share one Node process with a heap of 128 MB. Time is virtual, with 100 ms between regions.`,
  flags: { saved: "the decisions in the backup (1000000)", moved: "the decisions in the change of regions (200000)" },
  async measure({ isQuick, integer }) {
    const saved = await backups(integer("saved", isQuick ? 20_000 : 1_000_000));
    const moved = await move(integer("moved", isQuick ? 5_000 : 200_000));
    return { tables: { "saved-decisions": saved, "moved-decisions": moved } };
  },
});
