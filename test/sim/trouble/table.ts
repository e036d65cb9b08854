/** Measures all cells, and writes them as the Markdown of `table.md`. */
import { join } from "node:path";
import { Synod } from "../../../src/client/index.ts";
import { Pipeline } from "../../../src/client/pipeline.ts";
import type { Call, Library } from "./call.ts";
import { endings, endsAfterMs, measure, probedAfterMs, watchedMs, type Cell, type Ending } from "./cell.ts";
import { briefMs, faults, type Fault } from "./line.ts";
import { Stage } from "./stage.ts";

export const tableFile: string = join(import.meta.dirname, "table.md");
export const currentLibrary: Library = { Synod, Pipeline };

export interface Entry {
  readonly fault: Fault;
  readonly ending: Ending;
  readonly cell: Cell | null;
}

export interface Row {
  readonly title: string;
  readonly entries: readonly Entry[];
}

/** Each call gets its own cluster, so that no call can change the cells of another. */
export async function measureRow(library: Library, call: Call): Promise<Row> {
  const stage = new Stage();
  const cases = faults.flatMap((fault) => endings.map((ending) => ({ fault, ending })));
  const measureAll = async (): Promise<Entry[]> =>
    Promise.all(
      cases.map(async (one) => ({ ...one, cell: await measure(stage, library, call, one.fault, one.ending) })),
    );

  try {
    return { title: call.title, entries: await stage.play(measureAll) };
  } catch (error) {
    throw new Error(`the row "${call.title}" has failed`, { cause: error });
  }
}

export async function measureRows(library: Library, calls: readonly Call[]): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const call of calls) rows.push(await measureRow(library, call));
  return rows;
}

const seconds = (ms: number): string => (Math.round(ms / 100) / 10).toFixed(1);

export function cellText(cell: Cell | null): string {
  if (cell === null) return "";
  const { outcome, endMs, requests, lastRequestMs, busyMs, disposedMs, isHeld } = cell;

  const parts = [endMs === Infinity ? outcome : `${outcome} ${seconds(endMs)}`];
  parts.push(lastRequestMs === 0 ? `${requests} sent` : `${requests} sent by ${seconds(lastRequestMs)}`);
  if (busyMs > endMs) parts.push(busyMs === Infinity ? "stays busy" : `busy to ${seconds(busyMs)}`);
  if (disposedMs !== null) parts.push(disposedMs === Infinity ? "never disposed" : `disposed ${seconds(disposedMs)}`);
  if (isHeld) parts.push("HELD");
  return parts.join(", ");
}

/** The widths are fixed, so that a longer cell changes no other line. */
const lineOf = (head: string, cells: readonly string[]): string =>
  `| ${[head.padEnd(5), ...cells.map((cell) => cell.padEnd(36))].join(" | ")} |`;

function gridOf({ entries }: Row): string {
  const used = endings.filter((ending) => entries.some((entry) => entry.ending === ending && entry.cell !== null));
  const cellsOf = (fault: Fault): string[] =>
    entries.filter((entry) => entry.fault === fault && entry.cell !== null).map(({ cell }) => cellText(cell));

  const rule = `|---|${"---|".repeat(used.length)}`;
  const lines = faults.filter((fault) => cellsOf(fault).length > 0).map((fault) => lineOf(fault, cellsOf(fault)));
  return [lineOf("", used), rule, ...lines].join("\n");
}

const introduction = `# The library in trouble

\`npm run trouble\` writes this file, and the gate fails if it is stale. A fault begins just before the call. Unless its line says
otherwise, it does not end, and the client has had a response before. A round trip takes 0.05 s. All times are in seconds since the call began.

| Fault | What happens to each request |
|---|---|
| hang | It does not reach Synod, and gets no response |
| 502 | A proxy answers it with 502 |
| reset | Its connection is reset before it reaches Synod |
| lost | Synod executes it, and the response never arrives |
| late | Synod executes it, and the response is 2.5 s late |
| brief | As \`hang\`, but the fault ends after ${briefMs / 1000} s. Streams and sockets that it has hit stay dead |
| new | The client has had no response yet, and its connections are refused for ${briefMs / 1000} s. A call that needs an earlier request lacks this line |

| Ending | What the program does |
|---|---|
| signal | Its signal times out at ${seconds(endsAfterMs.signal)} s. A call that takes no signal lacks this column and the next |
| abort | It aborts its signal at ${seconds(endsAfterMs.abort)} s |
| close | It closes the client at ${seconds(endsAfterMs.close)} s |
| dispose | It leaves the client's \`await using\` block at ${seconds(endsAfterMs.dispose)} s |
| timeout | Nothing. The client's \`timeout\` is the default of 15 s, unless the title names another |

| In a cell | Meaning |
|---|---|
| \`deadline 15.0\` | The result or the error, and its time. \`?\` marks an error whose \`outcome\` is \`unknown\` |
| \`goes on\` | The call has not ended after ${watchedMs / 1000} s |
| \`3 sent by 10.1\` | The number of requests, and the time of the last one. After a call that returns a lock or the like, none is counted |
| \`busy to 17.0\` | A timer or an open request outlasts the call, and keeps a Node process alive until then |
| \`disposed 2.8\` | The program gets past the end of its \`await using\` block at that time |
| \`HELD\` | ${probedAfterMs / 1000} s after the call has ended, Synod still has the program's lock, place in a wait list, lease, registration or running job |
`;

/** Calls with the same cells share one grid, which has the title of the first. */
export function tableText(rows: readonly Row[]): string {
  const sections = [...Map.groupBy(rows, gridOf)].map(([grid, group]) => {
    const [title, ...others] = group.map((row) => row.title);
    const alike = others.length === 0 ? "" : `\nThe same for:\n\n${others.map((other) => `- ${other}\n`).join("")}`;
    return `## ${title}\n\n${grid}\n${alike}`;
  });
  return [introduction, ...sections].join("\n");
}
