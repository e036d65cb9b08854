/** Bounds the rows that an app's operations write in three regions, with later deletions. These are counts, not timings. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, it } from "vitest";
import { appOperations, buildApp, countApp } from "../../support/cost/app.ts";
import { rowsByTable } from "../../support/cost/counts.ts";

const mostRows: Readonly<Record<(typeof appOperations)[number], number>> = {
  decision: 13,
  lookup: 3,
  get: 3,
  put: 19,
  lock: 43,
  limit: 11.5,
  job: 32,
  step: 47,
  firing: 41,
};

const directory = mkdtempSync(join(tmpdir(), "synod-app-"));
let entry: string;
beforeAll(async () => void (entry = await buildApp(directory)));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it.concurrent.for(appOperations)("a lone %s writes few rows", { timeout: 900_000 }, async (operation, { expect }) => {
  const { counts, times } = await countApp(entry, operation, { callers: 1, calls: 24, everyMs: 2600 });
  const tables = rowsByTable(counts);
  const rows = tables.reduce((sum, [, n]) => sum + n, 0) / times;
  expect(rows).toBeGreaterThanOrEqual(2);
  expect(rows, tables.join("\n")).toBeLessThanOrEqual(mostRows[operation]);
});
