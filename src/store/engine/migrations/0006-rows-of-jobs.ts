/**
 * Format 6 of the store: a table for jobs without history, and many entries in one row of `job_order`. Existing rows of
 * `job_order` stay valid. Each job moves to the new table when a command next changes it.
 */
import type { Migration } from "../../../support/storage/formats.ts";
import { hasTable } from "../../../support/storage/sql.ts";

export const rowsOfJobs: Migration = {
  to: 6,
  run(sql) {
    // If a snapshot was being loaded, the `before_` tables will be put back, so they are migrated, too.
    for (const prefix of ["", "before_"].filter((one) => hasTable(sql, `${one}store_meta`))) {
      sql.all(`CREATE TABLE ${prefix}job_rows (key BLOB PRIMARY KEY, mod INTEGER, value TEXT) WITHOUT ROWID`);
      sql.all(`ALTER TABLE ${prefix}job_order ADD COLUMN entries TEXT`);
    }
  },
};
