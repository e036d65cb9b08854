/** Lists in pages. The current page is part of the user's place, so Back and a reload keep it. */
import { useLayoutEffect } from "preact/hooks";
import { activity } from "./activity.ts";
import { send } from "./api.ts";
import { queryOf, type Query } from "./names.ts";
import { useFilterText, usePlace } from "./place.ts";
import { useResource, type Interval, type Resource } from "./resource.ts";

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

export interface List<Row> extends Resource<Page<Row>> {
  /** The cursors of the pages from the second to this one. */
  readonly cursors: readonly string[];
  readonly turnTo: (cursors: readonly string[]) => void;
  /** True if this page does not update. */
  readonly isFixed?: boolean;
  /** The rows of all pages. Present if all are loaded, and the filter has been applied to them. */
  readonly totals?: { readonly all: number; readonly matching: number };
}

interface Turned {
  /** The path and query, or the filter, to which the cursors belong. */
  readonly list: string;
  readonly cursors: readonly string[];
  /** When the first page was last loaded, in ms since 1970. */
  readonly firstAt?: number | undefined;
}

interface ListOptions<Row> {
  readonly intervalMs?: Interval<Page<Row>>;
  /** True if the server reads later pages at the revision of the first one, as for keys, locks and elections. */
  readonly keepsRevision?: boolean;
}

/** The server may return fewer rows than requested. The console sends at most this many requests to fill a page. */
const requestsPerPage = 10;

/** Loads one page of a list. @param query its `limit` is the page size. */
export function useList<Json extends { readonly cursor: string | null }, Row>(
  path: string,
  query: Query & { readonly limit: number },
  rowsOf: (json: Json) => readonly Row[],
  { intervalMs, keepsRevision = false }: ListOptions<Row> = {},
): List<Row> {
  const list = path + queryOf(query);
  const [turned, setTurned] = usePlace<Turned>("pages", { list, cursors: [] });
  const cursors = turned.list === list ? turned.cursors : [];
  const isFixed = keepsRevision && cursors.length > 0;

  // The cursor of a fixed page names its revision, so only the first page can show the present.
  useLayoutEffect(() => {
    if (!isFixed) return undefined;
    const { userRefreshes } = activity.value;
    return activity.listen(() => {
      if (activity.value.userRefreshes !== userRefreshes) setTurned({ list, cursors: [] });
    });
  }, [list, isFixed]);

  async function loadPage(signal: AbortSignal): Promise<Page<Row>> {
    const rows: Row[] = [];
    let cursor = cursors.at(-1) ?? null;
    for (let requests = 1; ; requests += 1) {
      const json = await send<Json>(
        { method: "GET", path: path + queryOf({ ...query, limit: query.limit - rows.length, cursor }) },
        signal,
      );
      rows.push(...rowsOf(json));
      cursor = json.cursor;
      if (cursor === null || rows.length >= query.limit || requests === requestsPerPage) return { rows, cursor };
    }
  }
  const page = useResource(`${list} ${cursors.at(-1)}`, loadPage, isFixed ? Infinity : intervalMs);

  // A fixed page is as old as the first page, however late it was loaded.
  const firstAt = cursors.length === 0 ? page.at : turned.firstAt;
  const at = isFixed && page.at !== undefined ? firstAt : page.at;
  return { ...page, at, isFixed, cursors, turnTo: (to) => setTurned({ list, cursors: to, firstAt }) };
}

/** Filters rows that are already loaded, and splits them into pages, in the browser. */
export function usePages<Row>(
  { data: all, ...source }: Resource<readonly Row[]>,
  pageRows: number,
  textOf: (row: Row) => string,
): List<Row> {
  const [filter] = useFilterText();
  const [turned, setTurned] = usePlace<Turned>("loaded pages", { list: filter, cursors: [] });
  const cursors = turned.list === filter ? turned.cursors : [];
  const matching = all && filtered(all, filter, textOf);
  const end = (cursors.length + 1) * pageRows;
  const data = matching && { rows: matching.slice(end - pageRows, end), cursor: end < matching.length ? "" : null };
  const totals = { all: all?.length ?? 0, matching: matching?.length ?? 0 };
  return { ...source, data, totals, cursors, turnTo: (to) => setTurned({ list: filter, cursors: to }) };
}

export function filtered<Row>(rows: readonly Row[], filter: string, textOf: (row: Row) => string): readonly Row[] {
  const wanted = filter.trim().toLowerCase();
  return wanted === "" ? rows : rows.filter((row) => textOf(row).toLowerCase().includes(wanted));
}
