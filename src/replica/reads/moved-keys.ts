/**
 * Keeps the outdated values of keys that have moved to another namespace from clients. A query for only such keys is
 * marked, and the gateway refuses it. A wider query is answered without them. Upholds O11.
 */
import type { ByteString, Revision } from "../../support/brand.ts";
import { prefixEnd } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";
import { inKeyOrder } from "../../store/engine/keys/ranges.ts";
import { meets, moveOutdating, readBy, type KeyRead } from "../../store/settings/moves.ts";
import type { PrefixMove } from "../../store/settings/records.ts";
import { prefixRange } from "../../store/shared/transaction.ts";
import type { RangeQuery, RangeResult, Transaction, TxnResponse } from "../../store/shared/transaction.ts";
import type { Store } from "../../store/store.ts";
import type { Query, QueryResult } from "../messages.ts";

interface Shown {
  readonly result: QueryResult;
  readonly movedTo?: string;
}

/** @param result the query's answer from all stored keys. @param answer reads a further page in the same way. */
export function withoutMovedKeys(
  store: Store,
  query: Query,
  result: QueryResult,
  answer: (further: Query) => QueryResult,
): Shown {
  if (store.moves.length === 0) return { result };
  const outdating = moveOutdating(store.moves, readsOf(query));
  if (outdating !== undefined) return { result, movedTo: outdating.to };
  const filter = new Filter(store, answer);
  const shown = filter.apply(query, result);
  return filter.refusedBy === undefined ? { result: shown } : { result, movedTo: filter.refusedBy.to };
}

function readsOf(query: Query): readonly KeyRead[] {
  if (query.type === "get") return [{ range: { key: query.key, end: null }, revision: null }];
  if (query.type === "list" || query.type === "outline")
    return [{ range: prefixRange(query.prefix), revision: query.revision }];
  if (query.type === "range") return [query.range];
  return query.type === "transaction" ? readBy(query.transaction) : [];
}

const moveOf = (moves: readonly PrefixMove[], key: ByteString | null = null): PrefixMove | undefined =>
  moves.find(({ prefix }) => key?.startsWith(prefix));

/** No key with the prefix comes after this one. Its stored form has one more byte than the client's. */
const lastKeyOf = ({ prefix }: PrefixMove): ByteString =>
  prefix.padEnd(limits.requests.keyBytes + 1, "\xff") as ByteString;

class Filter {
  /** Set if a page has lost keys of this move, so that its reader could not ask for the next page. */
  refusedBy: PrefixMove | undefined;
  readonly #store: Store;
  readonly #answer: (further: Query) => QueryResult;

  constructor(store: Store, answer: (further: Query) => QueryResult) {
    this.#store = store;
    this.#answer = answer;
  }

  apply(query: Query, result: QueryResult): QueryResult {
    if (query.type === "list" && result.type === "page") {
      const moves = this.#movedAt(query.revision);
      const entries = result.entries.filter(({ key }) => moveOf(moves, key) === undefined);
      // The next page begins after the last key of this one, so only the last page may be empty.
      const passed = entries.length === 0 && result.more ? moveOf(moves, result.entries.at(-1)?.key) : undefined;
      if (passed === undefined) return { ...result, entries };
      const further = { ...query, after: lastKeyOf(passed) };
      return this.apply(further, this.#answer(further));
    }
    if (query.type === "outline" && result.type === "outline") {
      const moves = this.#movedAt(query.revision);
      const passed = moveOf(moves, result.next);
      return {
        ...result,
        keys: result.keys.filter(({ entry }) => moveOf(moves, entry.key) === undefined),
        folders: result.folders.filter((folder) => moveOf(moves, folder) === undefined),
        next: passed === undefined ? result.next : prefixEnd(passed.prefix),
      };
    }
    if (query.type === "range" && result.type === "range") return this.#page(query.range, result);
    if (query.type === "transaction" && result.type === "transaction")
      return { ...result, responses: this.#responses(query.transaction, result) };
    return result;
  }

  #movedAt(at: Revision | null): readonly PrefixMove[] {
    return this.#store.moves.filter(({ state, revision }) => state === "moved" && (at ?? revision) >= revision);
  }

  #page(wanted: RangeQuery, first: Extract<QueryResult, { type: "range" }>): QueryResult {
    const range = { ...wanted, range: { ...wanted.range, end: first.next ?? wanted.range.end } };
    const moves = this.#movedAt(range.revision);
    for (let page = first.range; ;) {
      const hasOthers = page.entries.some(({ key }) => moveOf(moves, key) === undefined);
      const passed = page.more && !hasOthers && inKeyOrder(range) ? moveOf(moves, page.entries.at(-1)?.key) : undefined;
      if (passed === undefined) return { ...first, range: this.#range(range, { ...page, count: first.range.count }) };
      const further = this.#answer({ type: "range", range, place: { after: lastKeyOf(passed), skip: 0 } });
      if (further.type !== "range") return further;
      page = further.range;
    }
  }

  #responses(
    { success, failure }: Transaction,
    { succeeded, responses }: { readonly succeeded: boolean; readonly responses: readonly TxnResponse[] },
  ): readonly TxnResponse[] {
    return responses.map((response, at) => {
      const step = (succeeded ? success : failure)[at];
      if (step?.type === "txn" && response.type === "txn")
        return { ...response, responses: this.#responses(step.transaction, response) };
      if (step?.type !== "range" || response.type !== "range") return response;
      return { ...response, ...this.#range(step.query, response) };
    });
  }

  #range(query: RangeQuery, { entries: all, more, count }: RangeResult): RangeResult {
    const { range, revision } = query;
    const moves = this.#movedAt(revision).filter(({ prefix }) => meets(range, prefix));
    const entries = all.filter(({ key }) => moveOf(moves, key) === undefined);
    if (more && (entries.length === 0 || !inKeyOrder(query)))
      this.refusedBy ??= moves.find(({ prefix }) => all.some(({ key }) => key.startsWith(prefix)));

    let left = count;
    // Only the first page has a count. That has examined the same keys, so this work is bounded too.
    for (const { prefix } of count === 0 ? [] : moves) {
      const [key, end] = [prefix > range.key ? prefix : range.key, prefixEnd(prefix)];
      const shared = { key, end: end !== null && range.end !== null && end < range.end ? end : range.end };
      left -= this.#store.countWithin(shared, revision, Infinity, Number.MAX_SAFE_INTEGER - 1) ?? 0;
    }
    return { entries, more, count: left };
  }
}
