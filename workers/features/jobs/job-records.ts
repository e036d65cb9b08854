/** Reads records of workflows, runs and schedules: several at one revision, or a page of those with a prefix. */
import type { ByteString, Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import { isQueueName } from "../../../src/store/jobs/storage/keys.ts";
import { allOf } from "../../../src/store/engine/keys/ranges.ts";
import type { KeyRange } from "../../../src/store/shared/transaction.ts";
import type { RequestContext } from "../../context.ts";
import { read, type Read } from "../../replica-client/reads.ts";
import { Problem } from "../../http/responses/problems.ts";
import { foreignCursor } from "../../http/routing/cursors.ts";
import { visiblePage, type PageWanted } from "./visible-pages.ts";

export type ReadAt = Pick<Read<"page">, "revision" | "headers">;

/** A consistency level, or the revision of an earlier read that this one continues. */
type When = Consistency | Revision;

const consistencyOf = (when: When): Consistency =>
  typeof when === "number" ? { type: "session", atLeast: when } : when;
const revisionOf = (when: When): Revision | null => (typeof when === "number" ? when : null);

/** J90: runs reads that share a revision, and starts over if a replica no longer has that revision. */
export async function atOneRevision<Result>(reads: () => Promise<Result>): Promise<Result> {
  for (let attempt = 0; attempt < limits.gateway.readsAgain; attempt += 1) {
    try {
      return await reads();
    } catch (error) {
      if (!(error instanceof Problem) || error.code !== "revision-compacted") throw error;
    }
  }
  throw new Problem("overloaded", "too many runs changed while this run was read");
}

export async function readJobRecords(
  context: RequestContext,
  when: When,
  wanted: readonly (ByteString | KeyRange)[],
): Promise<ReadAt & { readonly entries: ReadonlyMap<ByteString, Entry> }> {
  const success = wanted.map((one) => {
    const range = typeof one === "string" ? { key: one, end: null } : one;
    return { type: "range", query: { ...allOf(range), revision: revisionOf(when) } } as const;
  });
  const request = { type: "transaction", transaction: { compares: [], success, failure: [] } } as const;
  const { result, revision, headers } = await read(context, consistencyOf(when), request, "transaction");
  const entries = result.responses.flatMap((one) => (one.type === "range" ? one.entries : []));
  return { entries: new Map(entries.map((entry) => [entry.key, entry])), revision, headers };
}

/** A page of the workflows or the schedules that the API token may read. */
export async function readVisible(
  context: RequestContext,
  consistency: Consistency,
  prefix: ByteString,
  wanted: PageWanted,
) {
  return visiblePage(
    context,
    wanted,
    ({ key }: Entry) => key.slice(prefix.length),
    async (page) => {
      const { entries: items, ...rest } = await readPage(context, consistency, prefix, page);
      return { ...rest, items };
    },
  );
}

/** Reads a page of the records below `prefix`, whose keys end in a name or a number. */
export async function readPage(
  context: RequestContext,
  when: When,
  prefix: ByteString,
  { after, limit }: PageWanted,
): Promise<ReadAt & { readonly entries: readonly Entry[]; readonly next: string | null }> {
  if (after !== null && !isQueueName(after)) throw foreignCursor();
  const last = after === null ? null : (`${prefix}${after}` as ByteString);
  const request = { type: "list", prefix, after: last, limit, revision: revisionOf(when) } as const;
  const { result, revision, headers } = await read(context, consistencyOf(when), request, "page");
  const next = result.more ? (result.entries.at(-1)?.key.slice(prefix.length) ?? null) : null;
  return { entries: result.entries, next, revision, headers };
}
