/** `npm run bench -- growth`: how latency, memory and disk grow with keys, values, watchers and the log. */
import { startCounted } from "../test/support/cost/counted.ts";
import { log } from "./growth/log.ts";
import { keys, values, watchers, type Fixture } from "./growth/runtime.ts";
import { keysOf, progress, runBenchmark, withResources, type Report, type Run } from "./run.ts";

const parts = { keys, values, watchers, log };

async function measure({ isQuick, choices, integer }: Run<"only" | "keys">): Promise<Report> {
  const mostKeys = integer("keys", isQuick ? 10_000 : 1_000_000);
  const rows = [["What grows", "What is measured", "From", "To"]];
  for (const name of choices("only", keysOf(parts)) ?? keysOf(parts)) {
    progress(name);
    const { what, sizes, figures } = await withResources(async (resources) => {
      const start: Fixture["start"] = async () => {
        const synod = await startCounted(resources.subdirectory("synod"));
        resources.add(synod.single.stop);
        return synod;
      };
      return parts[name]({ start, isQuick, mostKeys, directory: resources.directory });
    });
    const grows = `${what}, from ${sizes.map((size) => size.toLocaleString("en-US")).join(" to ")}`;
    for (const [at, [title, both]] of Object.entries(figures).entries())
      rows.push([at === 0 ? grows : "", title, ...both.map((value) => value.toFixed(value < 20 ? 1 : 0))]);
  }
  return { tables: { growth: rows } };
}

await runBenchmark({
  name: "growth",
  method: "Three regions in one process, with the counting Worker of npm run cost. Times are medians.",
  flags: { only: `of ${keysOf(parts).join(", ")} (all)`, keys: "the size of the larger store (1000000)" },
  measure,
});
