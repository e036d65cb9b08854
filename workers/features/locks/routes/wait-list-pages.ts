/**
 * Reads one page of the locks or elections that have an entry in their wait list (their queue of clients), by name.
 * Reads only the names that the API token's rules cover, so not even a cursor shows another name.
 */
import { actionsOf, coversNamespace } from "../../../../src/tokens/rules.ts";
import type { ByteString, Revision } from "../../../../src/support/brand.ts";
import { byteString, bytesOf, utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import type { WaitLists } from "../../../../src/store/engine/keys/outline.ts";
import { cursorParameter, encodeCursor, foreignCursor, type Cursor } from "../../../http/routing/cursors.ts";
import { bytesParameter, invalidQuery, wholeParameter } from "../../../http/routing/parameters.ts";
import type { Query } from "../../../http/routing/query.ts";
import type { RequestContext } from "../../../context.ts";
import { entryIn } from "../wait-list.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { read, readRevision } from "../../../replica-client/reads.ts";
import { asOf } from "../../keys/routes/past-revisions.ts";
import { nameToJson } from "./wait-list-routes.ts";

const prefixParameter = bytesParameter(
  "prefix",
  "Lists only the names that begin with this prefix. By default, all names are listed",
);
const limitParameter = wholeParameter(
  "limit",
  "The maximum number of names in one page, by default 100",
  1,
  limits.requests.pageKeys,
);

export const pageParameters = [prefixParameter, limitParameter, cursorParameter, ...consistencyParameters];

/** Later pages are read at the revision of the first. @param space the key space of locks or of elections. */
export async function readWaitLists(context: RequestContext, query: Query, space: ByteString) {
  const prefix = byteString(query.get(prefixParameter) ?? new Uint8Array(0));
  if (prefix.length > limits.store.lockNameBytes || prefix.includes("\0")) {
    throw invalidQuery(`prefix may have at most ${limits.store.lockNameBytes} bytes, none of them zero`);
  }
  const [cursor, requested] = [query.get(cursorParameter), consistencyIn(query)];
  if (cursor !== null && !cursor.after.startsWith(space + prefix)) {
    throw foreignCursor();
  }
  const limit = query.get(limitParameter) ?? limits.requests.defaultPageKeys;
  const { next, ...page } = await waitListPage(context, space, { prefix, cursor, limit, consistency: requested });
  const { lists, revision, headers } = page;
  return { lists, revision, cursor: next === null ? null : encodeCursor(next), headers };
}

interface PageWanted {
  readonly prefix: string;
  readonly cursor: Cursor | null;
  readonly limit: number;
  readonly consistency: Consistency;
}

export async function waitListPage(context: RequestContext, space: ByteString, wanted: PageWanted) {
  const { prefix, cursor, limit } = wanted;
  const from = cursor?.after ?? null;
  const parts = readablePrefixes(context, prefix)
    .map((part) => (space + part) as ByteString)
    .filter((part) => from === null || from < part || from.startsWith(part));
  const consistency = cursor === null ? wanted.consistency : asOf(cursor.revision);
  const page = await readParts(context, consistency, { parts, from, limit, revision: cursor?.revision ?? null });
  const { next, revision, headers } = page;
  const lists = page.lists.flatMap(({ first, waiting }) => {
    const end = first.key.indexOf("\0");
    const waitList = { name: bytesOf(first.key.slice(1, end)), prefix: first.key.slice(0, end + 1) as ByteString };
    const entry = entryIn(waitList, first);
    return entry === null ? [] : [{ name: nameToJson(waitList), waitList, entry, waiting }];
  });
  return { lists, revision, next: next === null ? null : { revision, after: next }, headers };
}

/** The prefixes of names that the API token may read, sorted and disjoint. An exact name ends with a zero byte. */
function readablePrefixes({ principal, namespace }: RequestContext, prefix: string): readonly string[] {
  if (principal.root) return [prefix];
  const allowed = principal.rules
    .filter((rule) => coversNamespace(rule.ns, namespace) && actionsOf(rule).includes("locks:read"))
    .filter((rule) => !(rule.name ?? rule.prefix ?? "").includes("\0"))
    .map((rule) => byteString(utf8(rule.name === undefined ? (rule.prefix ?? "") : `${rule.name}\0`)))
    .flatMap((one) => (one.startsWith(prefix) ? [one] : prefix.startsWith(one) ? [prefix] : []));
  const parts: string[] = [];
  for (const one of allowed.toSorted()) if (parts.length === 0 || !one.startsWith(parts.at(-1) ?? "")) parts.push(one);
  return parts;
}

interface PartsWanted {
  /** Prefixes of stored keys. */
  readonly parts: readonly ByteString[];
  readonly from: ByteString | null;
  readonly limit: number;
  readonly revision: Revision | null;
}

async function readParts(context: RequestContext, consistency: Consistency, { parts, ...wanted }: PartsWanted) {
  const lists: WaitLists["lists"][number][] = [];
  let { revision } = wanted;
  for (const [at, prefix] of parts.entries()) {
    const query = {
      type: "wait-lists",
      prefix,
      from: wanted.from,
      limit: wanted.limit - lists.length,
      revision,
    } as const;
    const { result, headers } = await read(
      context,
      revision === null ? consistency : asOf(revision),
      query,
      "wait-lists",
    );
    ({ revision } = result);
    lists.push(...result.lists);
    const next = result.next ?? parts[at + 1] ?? null;
    const isFull = result.next !== null || lists.length === wanted.limit || at + 1 === limits.requests.listedRules;
    if (next === null || isFull) return { lists, next, revision, headers };
  }
  // The API token may read no name here, so the page is empty. Only its revision has to be read.
  const empty = await readRevision(context, consistency);
  return { lists, next: null, revision: empty.revision, headers: empty.headers };
}
