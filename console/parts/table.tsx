/** Tables, and lists that come from the server page by page. In a narrow panel, the columns fold below the first. */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { countText } from "../state/format.ts";
import type { List, Resource } from "../state/resource.ts";
import { Limited, useFilter } from "./access.tsx";
import { Empty, Loaded, Panel } from "./panel.tsx";

/**
 * The first column is the row's header. The kinds `wide` and `rest` take the remaining width, and `actions` hides its
 * title. In a narrow panel, a `wide` cell gets a line of its own, without its title.
 */
export type Column<Row> = readonly [
  title: string | VNode,
  cell: (row: Row) => ComponentChildren,
  kind?: "number" | "wide" | "rest" | "actions",
];

interface Columns<Row> {
  readonly columns: readonly Column<Row>[];
  readonly idOf: (row: Row) => string | number;
}

interface TableProps<Row> extends Columns<Row> {
  readonly caption: string;
  readonly rows: readonly Row[];
}

export const Table = <Row,>({ caption, columns, rows, idOf }: TableProps<Row>): VNode => (
  <table class={columns.length > 5 ? "many" : undefined}>
    <caption class="unseen">{caption}</caption>
    <thead>
      <tr>
        {columns.map(([title, , kind]) => (
          <th scope="col" class={kind}>
            {kind === "actions" ? <span class="unseen">{title}</span> : title}
          </th>
        ))}
      </tr>
    </thead>
    <tbody>
      {rows.map((row) => (
        <tr key={idOf(row)}>
          {columns.map(([title, cell, kind], at) =>
            at === 0 ? (
              <th
                scope="row"
                class={kind}
                data-label={kind === "number" && typeof title === "string" ? title : undefined}
              >
                <div class="cell">{cell(row)}</div>
              </th>
            ) : (
              <td class={kind} data-label={kind !== "actions" && typeof title === "string" ? title : undefined}>
                <div class="cell">{cell(row)}</div>
              </td>
            ),
          )}
        </tr>
      ))}
    </tbody>
  </table>
);

/** The text of a list's search field, and the rows that the server has found for it in all pages and states. */
export interface Search<Row> {
  readonly text: string;
  readonly setText: (text: string) => void;
  readonly found: Resource<readonly Row[]>;
}

interface ListProps<Row> extends Columns<Row> {
  readonly title: string;
  readonly list: List<Row>;
  readonly empty: VNode;
  readonly tools?: ComponentChildren;
  /** Adds a filter that searches this text in the rows of the page. */
  readonly textOf?: (row: Row) => string;
  /** Makes the filter also show the row with that key or id. */
  readonly search?: Search<Row>;
}

export function ListPanel<Row>({ title, list, empty, tools, textOf, search, columns, idOf }: ListProps<Row>): VNode {
  const own = useState("");
  const [filter, setFilter] = search === undefined ? own : [search.text, search.setText];
  const limitation = useFilter();
  const { data, cursors, turnTo } = list;
  const { rows: all = [], cursor = null } = data ?? {};
  const wanted = filter.trim().toLowerCase();
  const matching = wanted === "" ? all : all.filter((row) => textOf?.(row).toLowerCase().includes(wanted));
  const rows = [...new Map([...(search?.found.data ?? []), ...matching].map((row) => [idOf(row), row])).values()];
  const isSearching = search !== undefined && wanted !== "";
  const isPaged = cursor !== null || cursors.length > 0;
  const turn = (to: readonly string[]): void => {
    turnTo(to);
    scrollTo(0, 0);
  };
  const count = `${wanted === "" ? "" : `${countText(rows.length)} of `}${countText(all.length)}`;
  const heading = (
    <>
      {title}{" "}
      {data !== undefined && (
        <span class="count">
          {isSearching ? `${countText(rows.length)} found` : isPaged ? `${count} on this page` : count}
        </span>
      )}
    </>
  );
  const field = textOf !== undefined && (search !== undefined || all.length > 0 || filter !== "") && (
    <input
      type="search"
      aria-label={`Filter ${title.toLowerCase()}`}
      placeholder={search !== undefined ? "Key, id or text" : isPaged ? "Filter this page" : "Filter"}
      value={filter}
      onInput={({ currentTarget }) => setFilter(currentTarget.value)}
    />
  );
  return (
    <Panel title={heading} tools={[field, tools]}>
      {limitation !== null && <Limited>{limitation}</Limited>}
      <Loaded from={list}>
        {() => {
          if (rows.length > 0) return <Table caption={title} columns={columns} rows={rows} idOf={idOf} />;
          if (isSearching)
            return (
              <Loaded from={search.found}>
                {() => <Empty>Nothing has this key or id, and no row on this page matches.</Empty>}
              </Loaded>
            );
          if (limitation !== null && all.length === 0) return null;
          return all.length > 0 || isPaged ? <Empty>No row on this page matches.</Empty> : empty;
        }}
      </Loaded>
      {isPaged && (
        <div class="panel-foot">
          <span class="muted">Page {cursors.length + 1}</span>
          {cursors.length > 1 && <button onClick={() => turn([])}>First</button>}
          <button disabled={cursors.length === 0} onClick={() => turn(cursors.slice(0, -1))}>
            Previous
          </button>
          <button disabled={cursor === null} onClick={() => turn([...cursors, cursor ?? ""])}>
            Next
          </button>
        </div>
      )}
    </Panel>
  );
}

const pageRows = 500;

/** Splits rows that are already loaded into pages, in the browser. */
export function usePages<Row>(all: readonly Row[]): List<Row> {
  const [cursors, turnTo] = useState<readonly string[]>([]);
  const end = (cursors.length + 1) * pageRows;
  return { data: { rows: all.slice(end - pageRows, end), cursor: end < all.length ? "" : null }, cursors, turnTo };
}
