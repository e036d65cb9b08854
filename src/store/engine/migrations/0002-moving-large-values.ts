/**
 * The slow part of format 2: moves the large values that format 1 has in their keys' rows, a few in each step.
 * A note records the last examined row. The next step reuses the freed pages, so the file does not grow. The logical
 * rows stay the same, and the store works between any two steps.
 */
import { revision } from "../../../support/brand.ts";
import { byteString, bytesOf } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import { bytesIn, numberIn, type Sql } from "../../../support/storage/sql.ts";
import { largeValueBytes } from "../keys/large-values.ts";
import type { Keys } from "../keys/keys.ts";
import type { LocalNotes } from "../meta/local-notes.ts";

type Tables = { readonly sql: Sql; readonly keys: Keys; readonly notes: LocalNotes };

export const hasValuesToMove = ({ notes }: Tables): boolean => notes.get("values-moved") !== null;

export function moveSomeValues({ sql, keys, notes }: Tables): void {
  const note = notes.get("values-moved");
  if (note === null) return;
  const [afterKey, afterMod] = JSON.parse(note) as readonly [string, number];
  const rows = sql.all(
    `SELECT key, mod, coalesce(length(value), 0) AS bytes FROM entries WHERE (key, mod) > (?, ?)
     ORDER BY key, mod LIMIT ? + 0`,
    ...[bytesOf(afterKey), afterMod, limits.digests.migrationRows],
  );
  let moved = 0;
  for (const [at, row] of rows.entries()) {
    const [key, mod, bytes] = [byteString(bytesIn(row, "key")), revision(numberIn(row, "mod")), numberIn(row, "bytes")];
    if (bytes > largeValueBytes) {
      keys.moveValueApart(key, mod);
      moved += bytes;
    }
    if (moved >= limits.digests.migrationBytes || at === limits.digests.migrationRows - 1)
      return notes.set("values-moved", JSON.stringify([key, mod]));
  }
  notes.set("values-moved", null);
}
