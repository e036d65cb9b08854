/** A disk changes one row of an acceptor, which is not told (D4). Only a fixed minority of the regions is affected. */
import { hasTable } from "../../../src/support/storage/sql.ts";
import type { Fault } from "./fault.ts";

/** Changes the character before the last two, which is the end of the proposed value or of the last command. */
const changed = (column: string): string =>
  `substr(${column}, 1, length(${column}) - 3) || '~' || substr(${column}, length(${column}) - 1)`;

/** Each statement takes a random number, which selects the row. */
const oneRow = (table: string, key: string, column: string): string => {
  const having = `FROM ${table} WHERE ${column} IS NOT NULL`;
  return `WHERE ${key} = (SELECT ${key} ${having} ORDER BY ${key} LIMIT 1 OFFSET ? % max(1, (SELECT count(*) ${having})))`;
};

export const voteDamages = {
  value: `UPDATE decisions SET value = ${changed("value")} ${oneRow("decisions", "id", "value")}`,
  promise: `UPDATE decisions SET promised = '[9' || substr(promised, 2) ${oneRow("decisions", "id", "promised")}`,
  bundle: `UPDATE bundles SET votes = CAST(${changed("CAST(votes AS TEXT)")} AS BLOB) ${oneRow("bundles", "id", "votes")}`,
  batch: `UPDATE votes SET value = ${changed("value")} WHERE slot = (SELECT max(slot) FROM votes) AND ? >= 0`,
} as const;

export const damagedVote: Fault = {
  name: "damaged-vote",
  weight: 8,
  inject(cluster) {
    const { world } = cluster;
    const acceptor = cluster.acceptor(world.pick(cluster.dataLossRegions));
    if (!acceptor.up || !hasTable(acceptor.sql, "acceptor")) return;
    if (acceptor.storage.isDamaged) world.count("damage-found", acceptor.region);

    const [kind, statement] = world.pick(Object.entries(voteDamages));
    const before = acceptor.sql.changes;
    acceptor.sql.all(statement, Math.floor(world.between(0, 1_000_000)));
    if (acceptor.sql.changes === before) return;
    acceptor.hasDamagedRows = true;
    world.count(`damaged-${kind}`, acceptor.region);
  },
};
