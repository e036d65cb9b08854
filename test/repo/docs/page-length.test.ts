/** The manual stays short. It has one budget of words for all its pages together. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { manualPages } from "../../e2e/support/manual-page.ts";

const root = resolve(import.meta.dirname, "../../..");

const maxPages = 50;
/** With the README, and with the generated and measured parts. */
const maxWords = 80_000;

const advice = "Remove a rare case from any page, or move it to a type, an error message or a rule. Do not add a page";

/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;
const read = (page: string): string => readFileSync(join(root, page), "utf8");

it(`users get at most ${maxPages} pages and ${maxWords} words`, () => {
  expect(manualPages.length, advice).toBeLessThanOrEqual(maxPages);
  expect(wordsIn(manualPages.map(read).join("\n")), advice).toBeLessThanOrEqual(maxWords);
});
