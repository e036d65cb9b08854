/** A page for users has one subject. Aim at 5,000 words at most, and at 2,500 for a guide or a page on operating. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { manualPages } from "../../processes/support/manual-page.ts";

const root = resolve(import.meta.dirname, "../../..");

const maxWordsOf = (page: string): number => (/^docs.(guides|operating)\b/.test(page) ? 2750 : 5500);

/** Counts as `wc -w` does. */
const wordsOf = (page: string): number => readFileSync(join(root, page), "utf8").match(/\S+/g)?.length ?? 0;

it("no page for users is too long; if one is, move a subject to a page of its own", () => {
  const tooLong = manualPages
    .map((page) => ({ page, words: wordsOf(page), maxWords: maxWordsOf(page) }))
    .filter(({ words, maxWords }) => words > maxWords);
  expect(manualPages).toContain(join("docs", "reference", "keys.md"));
  expect(tooLong).toEqual([]);
});
