/** The column that tells which API token has changed a key. */
import { Code } from "../../parts/inline.tsx";
import type { Column } from "../../parts/table.tsx";
import { linkTo } from "../../state/address.ts";

interface Change {
  readonly author?: string | undefined;
}

/** Returns no column if no change has an author, as with the root token or a server without tokens. */
export const authorColumn = (changes: readonly Change[]): readonly Column<Change>[] =>
  changes.some(({ author }) => author !== undefined)
    ? [["API token", ({ author }) => author && <Code of={author} href={linkTo("tokens", author)} />]]
    : [];
