/** `Sql` for a Durable Object. Reads each cursor to its end, because an open cursor disturbs later statements. */
import type { Sql, SqlRow } from "../../src/support/storage/sql.ts";

export function sqlOf(storage: SqlStorage): Sql {
  return {
    all(statement, ...bindings) {
      const rows: Record<string, SqlStorageValue | Uint8Array>[] = storage.exec(statement, ...bindings).toArray();
      for (const row of rows) {
        for (const column in row) {
          const value = row[column];
          if (value instanceof ArrayBuffer) row[column] = new Uint8Array(value);
        }
      }
      return rows as SqlRow[];
    },
  };
}
