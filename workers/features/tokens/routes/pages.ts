/** Pages of records in the system namespace, of which a caller may see only some. */
import { systemKey } from "../../../../src/store/shared/key-space.ts";
import type { ByteString, Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { cursorParameter, encodeCursor } from "../../../http/routing/cursors.ts";
import { wholeParameter } from "../../../http/routing/parameters.ts";
import type { Query } from "../../../http/routing/query.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { listRecords, type Stored } from "../../../replica-client/system.ts";

/** `no-transform` keeps proxies from compressing a secret. */
export const noStore = { "cache-control": "no-store, no-transform" };

const limitParameter = wholeParameter(
  "limit",
  "The largest number of entries in one page. The default is 100",
  1,
  limits.requests.pageKeys,
);

export const pageParameters = [limitParameter, cursorParameter, ...consistencyParameters];

interface VisiblePage<T> {
  readonly records: readonly Stored<T>[];
  readonly cursor: string | null;
  readonly revision: Revision;
}

/** Reads a page of visible records. Its cursor names the last of them, so it reveals no hidden record. */
export async function visiblePage<T>(
  context: RequestContext,
  space: "token" | "namespace",
  query: Query,
  isVisible: (record: Stored<T>, name: string) => boolean,
): Promise<VisiblePage<T>> {
  const prefix = systemKey(space, "");
  const limit = query.get(limitParameter) ?? limits.requests.defaultPageKeys;
  const records: Stored<T>[] = [];
  const cursor = query.get(cursorParameter);
  for (let after = cursor === null ? null : systemKey(space, cursor.after); ;) {
    const wanted = context.principal.root ? Math.min(limit + 1, limits.requests.pageKeys) : limits.requests.pageKeys;
    const { revision, ...page } = await listRecords<T>(context, prefix, after, wanted, consistencyIn(query));
    records.push(...page.records.filter((record) => isVisible(record, record.key.slice(prefix.length))));
    const last = records[limit - 1];
    if (last !== undefined && records.length > limit) {
      const next = encodeCursor({ revision, after: last.key.slice(prefix.length) as ByteString });
      return { records: records.slice(0, limit), cursor: next, revision };
    }
    if (!page.more) return { records, cursor: null, revision };
    after = page.records.at(-1)?.key ?? after;
  }
}
