/** The README's table of wins and losses. It repeats cells of the pages with measured tables. Pure. */
import { CommandError } from "../../src/program/errors.ts";
import { markdownOf } from "../../test/support/measuring/report.ts";
import { loads } from "../overload/loads.ts";
import { defaultRegions, farCaller } from "../servers/places.ts";
import type { Latency } from "./charts.ts";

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

const numberIn = (cell = ""): number => Number.parseInt(cell.replaceAll(",", ""));

/** @param cell the median in ms, and the worst hang in parentheses. */
function medianIn(cell: string): string {
  const ms = numberIn(cell);
  return `${(ms / 1_000).toFixed(ms < 995 ? 2 : 1)} s`;
}

/** @returns the goodput after a pause. A server that still works off its backlog exceeds 100 %, which is no merit. */
function recoveryIn(text: string, server: string): string {
  const [, goodput = ""] = rowIn(text, "overload", server, "proposals", loads.pause.title);
  return numberIn(goodput) > 100 ? "100 %" : goodput;
}

/** If both servers fail most calls, neither is the winner. */
function recoveriesIn(text: string): readonly string[] {
  const [synod, etcd] = [recoveryIn(text, "three processes"), recoveryIn(text, "etcd")];
  return Math.max(numberIn(synod), numberIn(etcd)) < 50 ? [synod, etcd] : withWinner("higher", synod, etcd);
}

/** @param page the text of the page on performance. */
export const latenciesIn = (page: string): readonly Latency[] =>
  [...defaultRegions, farCaller.name].flatMap((region) => {
    const [, proposal, , create] = rowIn(page, "proposals", region);
    const [lookup, read] = rowIn(page, "distant-lookups", region);
    return [
      { call: "A proposal", region, synodMs: numberIn(proposal), etcdMs: numberIn(create) },
      { call: "A lookup", region, synodMs: numberIn(lookup), etcdMs: numberIn(read) },
    ];
  });

/** @param text the pages with measured tables, joined. No two tables have the same name. */
export function headlineOf(text: string): string {
  const far = farCaller.name;
  const [, nearProposal, , nearCreate] = rowIn(text, "proposals", "weur");
  const [, , , withUnseenToken, , farCreate] = rowIn(text, "cities", far);
  const [coldLookup, , , coldRead] = rowIn(text, "cold-reads", "London");
  const [farLock, , farEtcdLock] = rowIn(text, "distant-writes", far);
  const [hungProposal = "", hungCreate = ""] = rowIn(text, "outage", "decision").slice(3);
  const [lookupRate = "", readRate = ""] = rowIn(text, "lookups", "lookups of 100 instances", "63");
  const [proposalRate = "", createRate = ""] = rowIn(text, "http-decisions", "decisions with random ids", "63");
  const [libraryRate = "", etcd3Rate = ""] = rowIn(text, "writes", "decisions", "512");
  const [randomRate = "", etcd3RandomRate = ""] = rowIn(text, "writes", "decisions with random ids", "512");

  return markdownOf([
    ["The winner is in bold", "Synod", "etcd"],
    ["A decision from western Europe", ...withWinner("lower", `${nearProposal} ms`, `${nearCreate} ms`)],
    [
      "The slowest decision while the leader's region hangs",
      ...withWinner("lower", medianIn(hungProposal), medianIn(hungCreate)),
    ],
    [
      "Decisions that succeed 5 s after all servers have paused for 5 s, at 70 % of their capacity",
      ...recoveriesIn(text),
    ],
    [
      "Decisions a second with random ids, from 512 callers of the library (etcd: npm's `etcd3`)",
      ...withWinner("higher", randomRate, etcd3RandomRate),
    ],
    ["The same with rising ids", ...withWinner("higher", libraryRate, etcd3Rate)],
    [
      "Decisions a second with random ids, over plain HTTP (etcd: its JSON gateway)",
      ...withWinner("higher", proposalRate, createRate),
    ],
    [
      "Lookups a second, of one service with 100 instances, over plain HTTP",
      ...withWinner("higher", lookupRate, readRate),
    ],
    [`A lock from ${far}`, ...withWinner("lower", `${farLock} ms`, `${farEtcdLock} ms`)],
    [
      "A lookup from London, with a newly seen API token (simulated)",
      ...withWinner("lower", `${coldLookup} ms`, `${coldRead} ms`),
    ],
    [`A decision from ${far}, likewise`, ...withWinner("lower", `${withUnseenToken} ms`, `${farCreate} ms`)],
  ]);
}

/** @returns both figures, the better one in bold. They must have the same unit. */
function withWinner(better: "lower" | "higher", synod: string, etcd: string): readonly string[] {
  const valueOf = (figure: string): number => Number.parseFloat(figure.replaceAll(",", ""));
  const best = (better === "lower" ? Math.min : Math.max)(valueOf(synod), valueOf(etcd));
  return [synod, etcd].map((figure) => (valueOf(figure) === best ? `**${figure}**` : figure));
}
