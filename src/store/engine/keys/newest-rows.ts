/** Reads the newest rows of many keys from the table `entries`, with few statements. Called by `keys.ts`. */
import type { ByteString } from "../../../support/brand.ts";
import { bytesOf, isAscii } from "../../../support/bytes.ts";
import { forRows, numberIn, type Sql, type SqlRow } from "../../../support/storage/sql.ts";

/** The result is one JSON text, because each row of a result costs more than the search for its key. */
const selectNewest = (values: string): string =>
  `SELECT group_concat((
     SELECT json_object('at', column1, 'mod', mod, 'create_revision', create_revision, 'version', version, 'lease', lease)
     FROM entries WHERE key = CAST(column2 AS BLOB) ORDER BY mod DESC LIMIT 1
   )) AS found FROM (VALUES ${values})`;

/** @returns the rows without their values, by the position of their key. A key that was never written has none. */
export function newestRowsOf(sql: Sql, keys: readonly ByteString[]): ReadonlyMap<number, SqlRow> {
  // Text is bound faster than bytes.
  const wanted = keys.map((key, at) => [at, isAscii(key) ? key : bytesOf(key)]);
  const rows = forRows(sql, wanted, selectNewest).flatMap(({ found }) =>
    typeof found === "string" ? (JSON.parse(`[${found}]`) as SqlRow[]) : [],
  );
  return new Map(rows.map((row) => [numberIn(row, "at"), row]));
}
