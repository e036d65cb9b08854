/**
 * The changes of a batch, key by key, as stored with the batch. Watches read them, and the clean-up finds outdated key
 * rows by them. They are packed into texts ("parts") of bounded size, because the platform limits a row to 2 MB and a
 * lease may end with very many keys.
 */
import { revision, type ByteString, type Revision } from "../../../support/brand.ts";
import { isList, isWhole, parseJson } from "../../../support/json/json-shape.ts";
import { isAuthor, isStoredKey } from "../../shared/stored-names.ts";

export interface ChangedKey {
  readonly key: ByteString;
  /** The revision of the change, and so of the key's new row. */
  readonly mod: Revision;
  /** The revision of the key's previous row, which the change has replaced. Null if the key did not exist. */
  readonly previous: Revision | null;
  /** True if the change deleted the key. The new row then only marks the deletion. */
  readonly deleted: boolean;
  /** The id of the API token whose command made the change. */
  readonly author?: string | undefined;
}

/** The size limit of a part. It must fit one row together with the batch's outcomes and the start of its text. */
const partCharacters = 64 * 1024;

/** Packs changes into parts, and passes each part on when it is full. The first part goes into the batch's row. */
export class PartWriter {
  readonly #give: (part: string) => void;
  #open: string[] = [];
  #characters = 0;

  constructor(give: (part: string) => void) {
    this.#give = give;
  }

  add({ key, mod, previous, deleted, author }: ChangedKey): void {
    const parts: unknown[] = deleted ? [key, mod, previous ?? 0, 1] : [key, mod, previous ?? 0];
    if (author !== undefined) parts.push(author);
    const encoded = JSON.stringify(parts);
    if (this.#open.length > 0 && this.#characters + encoded.length > partCharacters) this.flush();
    this.#open.push(encoded);
    this.#characters += encoded.length + 1;
  }

  flush(): void {
    if (this.#open.length === 0) return;
    this.#give(`[${this.#open.join(",")}]`);
    this.#open = [];
    this.#characters = 0;
  }
}

export function decodeChanges(text: string): readonly ChangedKey[] | null {
  const listed = parseJson(text);
  if (!isList(listed)) return null;
  const changes: ChangedKey[] = [];
  for (const item of listed) {
    if (!isList(item)) return null;
    const [key, mod, previous] = item;
    const deleted = item[3] === 1;
    const author = item[deleted ? 4 : 3];
    if (item.length !== 3 + Number(deleted) + Number(isAuthor(author))) return null;
    if (!isStoredKey(key) || !isWhole(mod, 1, Number.MAX_SAFE_INTEGER)) return null;
    if (!isWhole(previous, 0, mod - 1)) return null;
    changes.push({
      key,
      mod: revision(mod),
      previous: previous === 0 ? null : revision(previous),
      deleted,
      ...(isAuthor(author) && { author }),
    });
  }
  return changes;
}

/** Removes one row of a key. `deletion`: the row marks the deletion of the key. */
export type RemoveRow = (key: ByteString, mod: Revision, deletion: boolean) => void;

/** Calls `remove` for each key row that these changes made obsolete: replaced rows, and the rows of deletions. */
export function eachSuperseded(changes: Iterable<ChangedKey>, remove: RemoveRow): void {
  for (const { key, mod, previous, deleted } of changes) {
    if (previous !== null) remove(key, previous, false);
    if (deleted) remove(key, mod, true);
  }
}
