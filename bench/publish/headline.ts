/** The README's figures of the three main jobs. They repeat cells of the page on performance. Pure. */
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
  const [warm = "", , cold = ""] = rowIn(page, "cold", "proposal");
  const lookups = "lookups of 3 instances";
  const table = markdownOf([
    ["Job", "Longest call while the leader's region hangs", "Per second, 63 clients", "Per second, one client"],
    ["A proposal", hang("decision"), rate("http", "decisions", "63"), rate("http", "decisions", "1")],
    ["A lookup", hang("lookup"), rate("lookups", lookups, "63"), rate("lookups", lookups, "1")],
    ["A lookup of 100 instances", "", rate("lookups", "lookups of 100 instances", "63"), ""],
    ["The time", "", rate("lookups", "the time", "63"), ""],
  ]);
  const proposal = `In a simulation of distant regions, a proposal takes ${warm} ms if Synod is warm, and ${cold} ms if it is cold.`;
  return `${table}\n\n${proposal}`;
}
