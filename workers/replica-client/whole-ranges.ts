/**
 * Reads whole ranges of keys at one revision, page by page. Later pages name the revision of the first. If that
 * revision is compacted in between, the range is read again at a newer one. So a client that names no revision never
 * gets a compaction error (SPEC R6).
 */
import { revision, type ByteString, type Revision } from "../../src/support/brand.ts";
import { byteString } from "../../src/support/bytes.ts";
import { limits } from "../../src/support/limits.ts";
import type { Consistency } from "../../src/replica/messages.ts";
import type { Entry } from "../../src/store/shared/entry.ts";
import { inKeyOrder, isStart, rangeStart, type RangePosition } from "../../src/store/engine/keys/ranges.ts";
import type { RangeQuery, RangeResult } from "../../src/store/shared/transaction.ts";
import { Problem } from "../http/responses/problems.ts";
import { read, type Read } from "./reads.ts";
import { pause, type RequestContext } from "../context.ts";
import { largeResponsesOf } from "../http/responses/large-responses.ts";

/** The size limit of a whole range. */
export interface AtMost {
  /** The largest total size of keys and values. */
  readonly bytes: number;
  readonly tooLarge: () => Error;
  /** If a range is sorted by key, reading stops after the page that reaches this size. The caller reads the rest. */
  readonly enoughBytes?: number;
  /** Skips counting, so `count` is 0. Only for a range that resumes an earlier one at its last key plus "\0". */
  readonly skipsCount?: boolean;
  /** True if a large range may end early, at `next`. A large range that a replica would have to sort is refused. */
  readonly inParts?: boolean;
}

export interface WholeRanges {
  /** In the order of the queries. */
  readonly ranges: readonly RangeResult[];
  /** With `inParts`: the key at which the last range was ended. Entries, `more` and `count` are those up to it. */
  readonly next: ByteString | null;
  /** The revision of the first reply. All ranges are read at this revision, unless a query names another. */
  readonly revision: Revision;
  readonly headers: Read<"range">["headers"];
}

/**
 * @throws the error of `atMost` if the range is too large. {Problem} if a named revision is compacted, or if no replica
 * can answer.
 */
export async function readWhole(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly RangeQuery[],
  atMost: AtMost | null = null,
): Promise<WholeRanges> {
  const namesRevision = queries.some((query) => query.revision !== null);
  let level = consistency;
  for (let attempt = 1; ; attempt += 1) {
    try {
      for (let hasWaited = false; ; hasWaited = true) {
        const found = await readOnce(context, level, queries, atMost, hasWaited);
        if (found !== null) return found;
        await largeResponsesOf(context).awaitRoom(context);
      }
    } catch (error) {
      const isGone = error instanceof Problem && error.code === "revision-compacted";
      if (!isGone || namesRevision) throw error;
      if (attempt === limits.gateway.readsAgain) {
        throw new Problem("overloaded", `history was compacted ${attempt} times while the range was read`);
      }
      // The next replica must have applied the compaction, and so everything that the first attempt read.
      level = { type: "session", atLeast: revision(Number(error.options.extra?.["compactedRevision"] ?? 0)) };
    }
  }
}

/**
 * Makes one attempt to read all the ranges.
 * @returns null if the memory for large responses is short and `hasWaited` is false. The pages read so far are dropped,
 * so that the caller can wait for memory without using any. With `hasWaited`, this function itself waits, and keeps its
 * pages.
 */
async function readOnce(
  context: RequestContext,
  consistency: Consistency,
  queries: readonly RangeQuery[],
  atMost: AtMost | null,
  hasWaited: boolean,
): Promise<WholeRanges | null> {
  const largeResponses = largeResponsesOf(context);
  const ranges: RangeResult[] = [];
  let first: Read<"range"> | null = null;
  let next: ByteString | null = null;
  let bytes = 0;
  const inParts = atMost?.inParts === true;
  for (const wanted of queries) {
    const query = isSortedHere(wanted) ? { ...wanted, sort: byKey } : wanted;
    const entries: Entry[] = [];
    let [count, position, more] = [0, atMost?.skipsCount === true ? uncountedStart(wanted) : rangeStart, true];
    let [{ range }, sortedKeys] = [query, 0];
    while (more && (query.limit === 0 || entries.length < query.limit)) {
      // Lets other requests run. If gateway and replicas share a runtime, this loop would otherwise block them.
      if (first !== null) await pause(context, 0);
      if (largeResponses.count(context, bytes) && !hasWaited) return null;
      if (bytes > 0) await largeResponses.awaitRoom(context);
      const limit = query.limit === 0 ? 0 : query.limit - entries.length;
      const at = query.revision ?? first?.revision ?? null;
      // Later pages are read at the revision of the first, so any replica that has reached it can answer.
      const level = first === null ? consistency : ({ type: "session", atLeast: first.revision } as const);
      // Counts the keys that are sorted, because a replica sorts the whole range again for each page.
      if (!inKeyOrder(query)) sortedKeys += count;
      if (inParts && sortedKeys > limits.store.rangePartKeys) throw tooManyToSort();
      const request = { type: "range", range: { ...query, range, limit, revision: at }, place: position } as const;
      const hint = inParts && isStart(position) ? { inParts } : {};
      const page: Read<"range"> = await read(context, level, { ...request, ...hint }, "range");
      first ??= page;
      if (page.result.next !== undefined) {
        if (!inKeyOrder(wanted)) throw tooManyToSort();
        ({ next } = page.result);
        range = { ...range, end: next };
      }
      if (entries.length === 0) ({ count } = page.result.range);
      entries.push(...page.result.range.entries);
      ({ more } = page.result.range);
      bytes += sizeOf(page.result.range.entries);
      if (atMost !== null && bytes > atMost.bytes) throw atMost.tooLarge();
      if (bytes >= (atMost?.enoughBytes ?? Infinity) && inKeyOrder(wanted)) break;
      position = positionAfter(query, entries);
    }
    ranges.push({ entries: query === wanted ? entries : sorted(entries, wanted.sort), more, count });
  }
  if (first === null) throw new Error("there is something to read");
  largeResponses.count(context, bytes);
  return { ranges, next, revision: first.revision, headers: first.headers };
}

const tooManyToSort = (): Problem => new Problem("too-many-keys", "a sorted range cannot be read in parts");

const byKey = { target: "key", descending: false } as const;

/** Whether the gateway sorts. It does if it reads all entries with the sort field, as replicas sort for each page. */
const isSortedHere = (query: RangeQuery): boolean =>
  !inKeyOrder(query) && query.limit === 0 && !(query.keysOnly && query.sort.target === "value");

const fields = { key: "key", version: "version", create: "createRevision", mod: "modRevision" } as const;

/** @param entries in key order. Entries that compare equal keep that order. */
function sorted(entries: readonly Entry[], { target, descending }: RangeQuery["sort"]): readonly Entry[] {
  const sign = descending ? -1 : 1;
  return entries
    .map((entry) => ({ entry, by: target === "value" ? byteString(entry.value) : entry[fields[target]] }))
    .toSorted((a, b) => (a.by === b.by ? 0 : a.by < b.by ? -sign : sign))
    .map(({ entry }) => entry);
}

/** A start position that avoids counting, which replicas do only at `rangeStart`. "After k" equals "from k + \0". */
function uncountedStart(query: RangeQuery): RangePosition {
  const { key } = query.range;
  const continues = inKeyOrder(query) && !query.countOnly && key.endsWith("\0");
  return continues ? { after: key.slice(0, -1) as ByteString, skip: 0 } : rangeStart;
}

function positionAfter(query: RangeQuery, entries: readonly Entry[]): RangePosition {
  return inKeyOrder(query) ? { after: entries.at(-1)?.key ?? null, skip: 0 } : { after: null, skip: entries.length };
}

/** The size of entries in bytes, including the overhead that each has in memory and in the response. */
export const sizeOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { key, value }) => sum + key.length + value.length + limits.compat.answeredEntryBytes, 0);
