/**
 * What an app with Synod inside pays for each operation, at three kinds of traffic. A job has 300 bytes of data. A run has
 * three steps in a row, and the pace is that of the runs. Steps cost more under load, because Synod then stores each
 * change of a run at once. Concurrent callers use different keys, locks and limits.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  appOperations,
  buildApp,
  countApp,
  timedOperations,
  type AppCost,
  type Traffic,
} from "../../test/support/cost/app.ts";
import { requestsByKind, requestsIn, rowsByTable, rowsReadIn, rowsWrittenIn } from "../../test/support/cost/counts.ts";
import { dollarsPerMillion, prices } from "../../test/support/cost/prices.ts";
import { print, printTable } from "../../test/support/measuring/report.ts";

const traffics: Readonly<Record<string, Traffic>> = {
  minute: { callers: 1, calls: 32, everyMs: 60_000 },
  seconds: { callers: 1, calls: 64, everyMs: 2600 },
  load: { callers: 64, calls: 16, everyMs: 0 },
};

function totalsOf({ counts, times, awakeMs, awakeObjects }: AppCost): readonly string[] {
  const [calls, rows, read] = [requestsIn(counts) / times, rowsWrittenIn(counts) / times, rowsReadIn(counts) / times];
  const within = (plan: Readonly<Record<"objectRequests" | "rowsWritten" | "rowsRead", number>>): string =>
    Math.min(plan.objectRequests / calls, plan.rowsWritten / rows, plan.rowsRead / read).toFixed(0);
  return [
    ...[calls, rows, read, awakeMs / times].map((n) => n.toFixed(1)),
    ...[dollarsPerMillion(counts, times), awakeObjects].map((n) => n.toFixed(2)),
    ...[prices.freeEachDay, prices.included].map(within),
  ];
}

const partsOf = ({ counts, times }: AppCost): readonly string[] =>
  [rowsByTable(counts), requestsByKind(counts)].map((parts) =>
    parts.map(([what, n]) => `${what} ${(n / times).toFixed(1)}`).join(", "),
  );

/** @param chosen names of traffics and operations. Without a name of a kind, the usual ones are counted. */
export async function printApp(chosen: readonly string[]): Promise<void> {
  const hasTraffic = chosen.some((name) => name in traffics);
  const named = [...appOperations, ...timedOperations].filter((name) => chosen.includes(name));
  const operations = named.length > 0 ? named : appOperations;
  const directory = mkdtempSync(join(tmpdir(), "synod-app-"));
  try {
    const entry = await buildApp(directory);
    for (const [name, traffic] of Object.entries(traffics)) {
      if (hasTraffic && !chosen.includes(name)) continue;
      const counting: Promise<readonly [string, AppCost]>[] = [];
      for (const operation of operations) {
        counting.push(countApp(entry, operation, traffic).then((cost) => [operation, cost]));
        // Sparse traffic mostly waits, so only a load has the machine to itself.
        if (traffic.everyMs === 0) await counting.at(-1);
      }
      const costs = await Promise.all(counting);
      const pace =
        traffic.everyMs === 0
          ? `${traffic.callers} concurrent requests`
          : `a request every ${traffic.everyMs / 1000} s`;
      print(`An app with ${pace}, and a new client in each. The rows include later deletions:\n`);
      printTable([
        [
          "for each",
          "calls",
          "rows written",
          "rows read",
          "awake ms",
          "$ for a million",
          "objects awake",
          "free each day",
          "in the plan each month",
        ],
        ...costs.map(([operation, cost]) => [operation, ...totalsOf(cost)]),
      ]);
      printTable([
        ["for each", "rows written", "calls"],
        ...costs.map(([operation, cost]) => [operation, ...partsOf(cost)]),
      ]);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
