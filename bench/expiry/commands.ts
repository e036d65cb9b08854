/** Counts the commands for due leases and keys in the stored log of a local Synod, which may be of an earlier release. */
import { randomUUID } from "node:crypto";
import { copyFileSync, existsSync, globSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Resources } from "../../test/support/measuring/resources.ts";

/**
 * Reads a copy of each database, because the runtime locks its own.
 * @returns the highest count of a replica, for the last two minutes of its log.
 */
export function endingCommandsIn(resources: Resources): number {
  const files = globSync(join(resources.directory, "**/*.sqlite"));
  if (files.length === 0) throw new Error("no database was found");
  const copies = resources.subdirectory(randomUUID());
  const counts = files.map((file, at) => {
    const copy = join(copies, `${at}.db`);
    for (const suffix of ["", "-wal"]) if (existsSync(file + suffix)) copyFileSync(file + suffix, copy + suffix);
    using database = new DatabaseSync(copy);
    if (database.prepare("SELECT name FROM sqlite_master WHERE name = 'batches'").get() === undefined) return 0;
    const statement = `SELECT count(*) AS n FROM batches, json_each(batches.value, '$[2]') AS command
      WHERE json_valid(batches.value) AND command.value ->> 0 GLOB 'expire/*' AND stamp >= (SELECT max(stamp) - 120000 FROM batches)`;
    return Number(database.prepare(statement).get()?.["n"]);
  });
  return Math.max(...counts);
}
