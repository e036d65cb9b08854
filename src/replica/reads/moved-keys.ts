/** Notices a query for keys that have moved to another namespace. Their old values are outdated. Upholds O11. */
import { moveOutdating, readBy, type KeyRead } from "../../store/settings/moves.ts";
import { prefixRange } from "../../store/shared/transaction.ts";
import type { Store } from "../../store/store.ts";
import type { Query } from "../messages.ts";

/** @returns the namespace that has the query's keys now, or undefined if they are still here. */
export function destinationOf({ moves }: Pick<Store, "moves">, query: Query): string | undefined {
  return moves.length === 0 ? undefined : moveOutdating(moves, readsOf(query))?.to;
}

function readsOf(query: Query): readonly KeyRead[] {
  if (query.type === "get") return [{ range: { key: query.key, end: null }, revision: null }];
  if (query.type === "list" || query.type === "outline")
    return [{ range: prefixRange(query.prefix), revision: query.revision }];
  if (query.type === "range") return [query.range];
  return query.type === "transaction" ? readBy(query.transaction) : [];
}
