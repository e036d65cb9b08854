/** Makes the links between the pages of the library's reference. Pure. */
import { anchorOf } from "./text.ts";

export interface Page {
  /** The name of the file in docs/reference/library, without `.md`. */
  readonly name: string;
  readonly title: string;
  readonly text: string;
}

/** The address of each heading, by its anchor. Of two headings with one anchor, the one on the earlier page counts. */
export type Addresses = ReadonlyMap<string, string>;

const anchorsIn = (text: string): readonly string[] =>
  [...text.matchAll(/^## (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading));

/** @param folder the path from the linking page to the folder of `pages`. */
export function addressesIn(pages: readonly Page[], folder: string): Addresses {
  const addresses = pages.flatMap(({ name, title, text }): (readonly [string, string])[] => [
    [anchorOf(title), `${folder}${name}.md`],
    ...anchorsIn(text).map((anchor) => [anchor, `${folder}${name}.md#${anchor}`] as const),
  ]);
  return new Map(addresses.toReversed());
}

/**
 * Points each link such as `(#synodput)` to the page that has the heading, unless `text` has the heading itself.
 *
 * @throws {Error} if no page has the heading.
 */
export function withAddresses(text: string, addresses: Addresses): string {
  const ownAnchors = anchorsIn(text);
  return text.replaceAll(/\]\(#([^)]+)\)/g, (link, anchor: string) => {
    if (ownAnchors.includes(anchor)) return link;

    const address = addresses.get(anchor);
    if (address === undefined) throw new Error(`the library's reference has no heading for the link #${anchor}`);
    return `](${address})`;
  });
}
