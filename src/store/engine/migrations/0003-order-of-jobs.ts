/** Format 3 of the store: a table for the order of jobs. Stores of earlier formats have no jobs. */
import type { Migration } from "../../../support/storage/formats.ts";

const columns =
  "queue TEXT, list INTEGER, grp TEXT, rank INTEGER, name TEXT, PRIMARY KEY (queue, list, grp, rank, name)";

export const orderOfJobs: Migration = {
  to: 3,
  run(sql) {
    sql.all(`CREATE TABLE IF NOT EXISTS job_order (${columns}) WITHOUT ROWID`);
    // If a snapshot was being loaded, the `before_` tables will be put back, so they need this table, too.
    const aside = sql.all("SELECT name FROM sqlite_master WHERE type = 'table' AND name = 'before_store_meta'");
    if (aside.length > 0) sql.all(`CREATE TABLE IF NOT EXISTS before_job_order (${columns}) WITHOUT ROWID`);
  },
};
