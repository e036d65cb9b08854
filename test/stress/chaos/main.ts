/** `npm run chaos`: injects faults into a real cluster, and checks the answers that its clients got. */
import "../../support/runtime-warnings/fail-process.ts";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { explain } from "../../../src/program/errors.ts";
import { untilStopSignal } from "../../../src/program/signals.ts";
import { runGreedy } from "./greedy.ts";
import { runJobs } from "./jobs/run.ts";
import { help, readCommandLine } from "./options.ts";
import { historyOf, printReport, reportOf } from "./report.ts";
import { run } from "./run.ts";
import { runServices } from "./services/run.ts";

async function main(): Promise<void> {
  const options = readCommandLine(process.argv.slice(2));
  if (options === null) {
    process.stdout.write(help);
    return;
  }
  const { report, history, mode, ...rest } = options;
  if (mode === "greedy") {
    if (!(await runGreedy(rest.minutes, untilStopSignal()))) process.exitCode = 1;
    return;
  }
  if (mode === "jobs") {
    if (!(await runJobs(rest, untilStopSignal()))) process.exitCode = 1;
    return;
  }
  if (mode === "services") {
    const rows = await runServices(untilStopSignal(), (line) => process.stdout.write(`${line}\n`));
    if (rows.some(({ missingMs }) => missingMs > 0)) process.exitCode = 1;
    return;
  }
  const result = await run({ ...rest, losesStorage: mode === "regions" }, untilStopSignal());
  printReport(result);
  if (report !== undefined) writeFileSync(report, `${JSON.stringify(reportOf(result), undefined, 2)}\n`);
  // A failure may not be reproducible, so its history is always saved.
  const kept = result.verdict === "holds" ? history : (history ?? join(tmpdir(), `synod-chaos-${rest.seed}.json`));
  if (kept !== undefined) {
    writeFileSync(kept, JSON.stringify(historyOf(result)));
    process.stdout.write(`All that was asked and told: ${kept}\n`);
  }
  if (result.verdict !== "holds") process.exitCode = 1;
}

await main().catch(explain);
