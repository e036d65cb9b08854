/** The database cost of claims. `npm run bench:jobs -- --backlog 1000000` counts the same in the real runtime. */
import { expect, it, vi } from "vitest";
import { Jobs } from "./driver.ts";

/** Half of the waiting jobs are delayed. */
function costOfClaim(waiting: number, max: number): { readonly statements: number; readonly rows: number } {
  const jobs = new Jobs();
  jobs.add(...Array.from({ length: waiting }, (_, at) => ({ delayMs: (at % 2) * 60_000 })));
  const all = vi.spyOn(jobs.sql, "all");
  expect(jobs.claim(max).jobs).toHaveLength(max);
  return { statements: all.mock.calls.length, rows: all.mock.results.flatMap(({ value }): unknown => value).length };
}

it("a claim reads the same rows, however many jobs wait", () => {
  expect(costOfClaim(1000, 1)).toEqual(costOfClaim(300, 1));
});

it("a claim of 100 jobs needs fewer than 50 statements", () => {
  expect(costOfClaim(400, 100).statements).toBeLessThan(50);
});
