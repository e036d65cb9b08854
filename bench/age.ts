/** `npm run bench -- age`: whether a namespace with constant live data costs more as it grows old. */
import { age, ageMs, type Aged } from "./age/aging.ts";
import { apps } from "./age/apps.ts";
import { keysOf, progress, runBenchmark, whole, type Report, type Run } from "./run.ts";

const days = ageMs / 86_400_000;

async function measure({ isQuick, choices, isSet }: Run<"only" | "tables">): Promise<Report> {
  const rows = [["App", "What is counted", `${days} days`, `${10 * days} days`, "Ratio"]];
  const shown = ({ counts, tables }: Aged): Aged["counts"] => (isSet("tables") ? { ...counts, ...tables } : counts);
  for (const name of choices("only", keysOf(apps)) ?? keysOf(apps)) {
    progress(name);
    const { young, old } = await age(name, isQuick ? "short" : "full");
    for (const [at, [title, after]] of Object.entries(shown(old)).entries()) {
      const before = shown(young)[title] ?? 0;
      const ratio = before === 0 ? "" : (after / before).toFixed(2);
      rows.push([at === 0 ? name : "", title, whole(before), whole(after), ratio]);
    }
  }
  return { tables: { age: rows } };
}

await runBenchmark({
  name: "age",
  method:
    "Three regions of the production code on Node's SQLite, in virtual time. All objects are evicted after each round of " +
    "an app. Rows read are those that SQLite returns to the replicas. --quick lowers the limits that count rows.",
  flags: { only: `of ${keysOf(apps).join(", ")} (all)`, tables: "also count the rows of each table of a replica" },
  switches: ["tables"],
  measure,
});
