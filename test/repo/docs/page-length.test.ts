/** The manual stays short. Each page has a budget for its written words, and the whole manual one for all words. */
import { readFileSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import { expect, it } from "vitest";
import { manualPages } from "../../e2e/support/manual-page.ts";

const root = resolve(import.meta.dirname, "../../..");

const maxPages = 50;
/** With the README, and with the generated and measured parts. */
const maxWords = 80_000;

/** The written words of each page. If you raise one budget, lower another. */
const budgets: Readonly<Record<string, number>> = {
  "README.md": 1_150,
  "docs/guides/getting-started.md": 700,
  "docs/how-it-works.md": 1_700,
  "docs/guides/decisions.md": 1_000,
  "docs/guides/services.md": 1_000,
  "docs/guides/time.md": 820,
  "docs/guides/keys.md": 1_700,
  "docs/guides/locks.md": 1_600,
  "docs/guides/rate-limits.md": 900,
  "docs/guides/jobs.md": 2_100,
  "docs/guides/workflows.md": 1_900,
  "docs/guides/tokens.md": 1_200,
  "docs/guides/client.md": 1_050,
  "docs/guides/worker.md": 1_950,
  "docs/guides/frameworks.md": 2_050,
  "docs/guides/web-page.md": 850,
  "docs/guides/http.md": 1_200,
  "docs/guides/testing.md": 1_250,
  "docs/operating/deploying.md": 1_700,
  "docs/operating/self-hosting.md": 650,
  "docs/operating/monitoring.md": 850,
  "docs/operating/troubleshooting.md": 1_740,
  "docs/operating/backup.md": 1_700,
  "docs/operating/regions.md": 690,
  "docs/operating/namespaces.md": 1_350,
  "docs/operating/cost-and-speed.md": 1_250,
  "docs/operating/upgrading.md": 450,
  "docs/reference/decisions.md": 150,
  "docs/reference/services.md": 600,
  "docs/reference/time.md": 1_100,
  "docs/reference/keys.md": 1_300,
  "docs/reference/locks.md": 450,
  "docs/reference/rate-limits.md": 50,
  "docs/reference/jobs.md": 1_000,
  "docs/reference/workflows.md": 200,
  "docs/reference/tokens.md": 2_200,
  "docs/reference/client.md": 150,
  "docs/reference/http.md": 700,
  "docs/reference/guarantees-and-limits.md": 2_300,
  "docs/reference/worker-and-settings.md": 2_100,
  "docs/reference/command.md": 650,
  "docs/reference/metrics.md": 300,
  "docs/reference/backup-format.md": 1_000,
  "docs/reference/etcd.md": 1_450,
  "docs/reference/consul.md": 1_250,
  "docs/reference/dns.md": 750,
};

const advice = "Remove a rare case, or move it to a type, an error message or a rule. Do not add a page";

/** A region with an end, or else the table that follows a marker. */
const generatedPart = /^<!-- (?:measured:|generated: library )[^]*?^<!-- end -->$|^<!-- generated:.*(?:\n\|.*)*/gm;

/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;
const writtenWordsIn = (text: string): number => wordsIn(text.replaceAll(generatedPart, ""));
const read = (page: string): string => readFileSync(join(root, page), "utf8");

it("each page for users has a budget", () => {
  const pages = manualPages.map((page) => page.replaceAll(sep, "/"));
  expect(pages.toSorted(), "A feature has one guide and one reference").toEqual(Object.keys(budgets).toSorted());
});

it.each(Object.entries(budgets))("%s has at most %i written words", (page, budget) => {
  expect(writtenWordsIn(read(page)), advice).toBeLessThanOrEqual(budget);
});

it(`users get at most ${maxPages} pages and ${maxWords} words`, () => {
  expect(manualPages.length, advice).toBeLessThanOrEqual(maxPages);
  expect(wordsIn(manualPages.map(read).join("\n")), advice).toBeLessThanOrEqual(maxWords);
});

it("generated and measured parts do not count as written", () => {
  const parts = [
    "<!-- generated: routes keys -->\n| a |\n|---|",
    "<!-- generated: library keys -->\n### a\n\nb\n<!-- end -->",
    "<!-- measured: run -->\n\na\n\n<!-- end -->",
  ];
  expect(writtenWordsIn(`${parts.join("\n\nwritten\n\n")}\n\n| written |\n`)).toBe(5);
});
