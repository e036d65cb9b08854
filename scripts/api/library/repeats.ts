/** Prints each long description of a field or an option only once. Later rows link to the entry that has it. Pure. */
import type { Page } from "./links.ts";
import { anchorOf, code } from "./text.ts";

/** A shorter description is quicker to read again than to look up. */
const leastWords = 18;

/** @param pages the library's reference, in whose tables the last cell of a row is the description. */
export function linkRepeatedDescriptions(pages: readonly Page[]): readonly Page[] {
  const firstEntries = new Map<string, string>();
  return pages.map((page) => ({ ...page, text: linkRepeatsIn(page.text, firstEntries) }));
}

/** @param firstEntries the entry that first had each description. The function adds the descriptions of `page`. */
function linkRepeatsIn(page: string, firstEntries: Map<string, string>): string {
  let entry = "";

  const lines = page.split("\n").map((line) => {
    entry = /^## `(.+)`$/.exec(line)?.[1] ?? entry;
    const [, otherCells, description] = /^(\| `.* \| )(.+) \|$/.exec(line) ?? [];
    if (description === undefined || description.split(" ").length < leastWords) return line;

    const first = firstEntries.get(description) ?? entry;
    firstEntries.set(description, first);
    return first === entry ? line : `${otherCells}See [${code(first)}](#${anchorOf(first)}). |`;
  });
  return lines.join("\n");
}
