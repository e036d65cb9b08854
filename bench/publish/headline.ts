/** The README's table of the three main jobs. It repeats cells of the page on performance. Pure. */
import { CommandError } from "../../src/program/errors.ts";
import { markdownOf } from "../../test/support/measuring/report.ts";

const cellsOf = (line: string): readonly string[] =>
  line
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim());

/** @returns the cells that follow `keys` in a row of the table. An empty first cell repeats the one above it. */
function rowIn(page: string, table: string, ...keys: readonly string[]): readonly string[] {
  const [, rest = ""] = page.split(`<!-- measured: ${table} -->`);
  const [block = ""] = rest.split("<!-- end -->");
  let name = "";
  for (const [first = "", ...others] of block.split("\n").map(cellsOf)) {
    if (first !== "") name = first;
    const row = [name, ...others];
    if (keys.every((key, at) => row[at] === key)) return row.slice(keys.length);
  }
  throw new CommandError(`the table "${table}" has no row for ${keys.join(", ")}`);
}

/** @param cell the median in ms, and the worst hang in parentheses. */
function medianIn(cell: string): string {
  const ms = Number.parseInt(cell.replaceAll(",", ""));
  return `${(ms / 1_000).toFixed(ms < 995 ? 2 : 1)} s`;
}

/** @param page the text of the page on performance. */
export function headlineOf(page: string): string {
  const hang = (call: string): string => {
    const [synod = "", etcd = ""] = rowIn(page, "outage", call).slice(3);
    return etcd === "" ? medianIn(synod) : `${medianIn(synod)} (etcd: ${medianIn(etcd)})`;
  };
  const rate = (table: string, load: string, clients: string): string => {
    const [synod = "", etcd = ""] = rowIn(page, table, load, clients);
    return etcd === "" ? synod : `${synod} (etcd: ${etcd})`;
  };
  const lookups = "lookups of 3 instances";
  return markdownOf([
    ["Job", "Longest call while the leader's region hangs", "Per second, 63 clients", "Per second, one client"],
    ["A proposal", hang("decision"), rate("http", "decisions", "63"), rate("http", "decisions", "1")],
    ["A lookup", hang("lookup"), rate("lookups", lookups, "63"), rate("lookups", lookups, "1")],
    ["The time", hang("time"), rate("lookups", "the time", "63"), ""],
  ]);
}
