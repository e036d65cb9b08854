/** Reduces runs of `npm run bench` to a ratio for each load, and writes them as tables of the performance page. Pure. */
import { median } from "../../test/support/measuring/report.ts";
import { names } from "../library/names.ts";
import type { Burst } from "../library/traffic.ts";
import { loads } from "./loads.ts";
import type { Series } from "./measure.ts";
import { ratios } from "./table.ts";

/** The file of `--json`. */
export interface Run {
  /** Absent in files of version 0.3.0 and before. */
  readonly command?: string;
  readonly date: string;
  readonly revision: string;
  readonly machine: string;
  readonly series: readonly Series[];
  readonly burst?: Burst | undefined;
}

interface Compared {
  readonly title: string;
  /** The callers, the connections, or the watchers. */
  readonly clients: number;
  readonly synod: Series;
  readonly rival: Series;
  readonly ratio: number;
  /** Puts of wrk only: their share of the rate of three processes that store a row. */
  readonly share: number | null;
}

/** The loads of one client in one run. */
export interface Section {
  readonly heading: string;
  readonly run: Run;
  readonly rows: readonly Compared[];
}

/** The first row is the head. */
export type Table = readonly (readonly string[])[];

interface Pairing {
  readonly heading: string;
  readonly system: string;
  readonly rival: string;
  /** A run may lack the rival, because its server is not installed. */
  readonly isOptional?: boolean;
  /** The title, Synod's load, and the rival's load if it is another. */
  readonly shown: readonly (readonly [string, string, string?])[];
}

const putsAndGets = [
  ["puts", loads.puts],
  ["linearizable gets", loads.linearizable],
] as const;

const http: Pairing = {
  heading: "HTTP requests of wrk, against etcd",
  system: "Synod",
  rival: "etcd",
  shown: [
    ...putsAndGets,
    ["90 % gets, 10 % puts", loads.mixed],
    ["local gets", loads.local],
    ["puts in batches of 100", loads.batch],
    ["puts in a pipeline", loads.pipeline, loads.batch],
    ["events to watchers", "watch fan-out"],
  ],
};

const httpDecisions: Pairing = {
  ...http,
  heading: "Decisions over HTTP, against etcd's create-if-absent",
  shown: [["decisions", loads.decisions]],
};

const bridge: Pairing = {
  heading: "etcd's Go client through the gRPC bridge, against etcd",
  system: "synod etcd",
  rival: "etcd, gRPC",
  shown: putsAndGets,
};

/** In the order of the chart. */
const pairings: readonly Pairing[] = [
  {
    heading: "Decisions with the library, against create-if-absent with npm's etcd3",
    system: names.shared,
    rival: names.etcd3,
    shown: httpDecisions.shown,
  },
  httpDecisions,
  {
    heading: "The library, against npm's etcd3 with etcd",
    system: names.shared,
    rival: names.etcd3,
    shown: putsAndGets,
  },
  {
    heading: "The library, against BullMQ's add with one Redis",
    system: names.shared,
    rival: names.bullMq,
    isOptional: true,
    shown: [["enqueue", loads.enqueue]],
  },
  http,
  bridge,
];

/** @throws {Error} if the run lacks the rival's side of a load. */
function rowsOf({ series = [] }: Partial<Run>, pairing: Pairing): readonly Compared[] {
  const find = (system: string, load: string, clients: number): Series | undefined =>
    series.find((one) => one.system === system && one.load === load && one.connections === clients);
  return pairing.shown.flatMap(([title, load, rivalLoad = load]) =>
    series
      .filter((one) => one.system === pairing.system && one.load === load)
      .toSorted((left, right) => left.connections - right.connections)
      .flatMap((synod) => {
        const clients = synod.connections;
        const rival = find(pairing.rival, rivalLoad, clients);
        if (rival === undefined && pairing.isOptional === true) return [];
        if (rival === undefined)
          throw new Error(`the run has no ${rivalLoad} of ${pairing.rival} with ${clients} connections`);
        const ceiling = pairing === http ? find("a row that three processes hold", load, clients) : undefined;
        const share = ceiling === undefined ? null : median(ratios(synod, ceiling));
        return { title, clients, synod, rival, ratio: median(ratios(synod, rival)), share };
      }),
  );
}

/** Decisions come first, and then the library, whatever the order of the runs is. @throws {Error} if a run has nothing to show. */
export function sectionsOf(runs: readonly Run[]): readonly Section[] {
  const sections = pairings
    .flatMap((pairing) => runs.map((run) => ({ heading: pairing.heading, run, rows: rowsOf(run, pairing) })))
    .filter(({ rows }) => rows.length > 0);
  if (runs.every((run) => sections.some((section) => section.run === run))) return sections;
  throw new Error(
    "a run has no load to show: it needs library, decisions, puts, linearizable, local, mixed, batch, fan-out or bridge",
  );
}

export const captionOf = ({ machine, date, revision }: Run): string =>
  `${machine}, ${date.slice(0, 10)}, revision ${revision}`;

export const whole = (value: number): string => Math.round(value).toLocaleString("en-US");

const rate = ({ turns }: Series): string => whole(median(turns.map(({ perSecond }) => perSecond)));

/** The tables of wrk and of the bridge, if the run has them. */
export function tablesOf(run: Run): readonly Table[] {
  const table = (pairing: Pairing, head: readonly string[], last: (row: Compared) => string): Table => [
    ["Per second", ...head],
    ...rowsOf(run, pairing).map((row, at, rows) => [
      rows[at - 1]?.title === row.title ? "" : row.title,
      whole(row.clients),
      rate(row.synod),
      rate(row.rival),
      row.ratio.toFixed(2),
      last(row),
    ]),
  ];
  const costs = "Processor time: all of Synod; the bridges' part; etcd";
  return [
    table(httpDecisions, ["Clients", "Synod", "etcd", "Ratio", "Synod's median, ms"], ({ synod }) =>
      median(synod.turns.map(({ p50Ms }) => p50Ms)).toFixed(1),
    ),
    table(http, ["Clients", "Synod", "etcd", "Ratio", "Share of the ceiling"], ({ share }) =>
      share === null ? "" : `${whole(100 * share)} %`,
    ),
    table(bridge, ["Callers", "`synod etcd`", "etcd", "Ratio", costs], bridgeCosts),
  ].filter(({ length }) => length > 1);
}

function bridgeCosts({ synod, rival }: Compared): string {
  const costs = [
    synod.turns.map(({ cpuUs }) => cpuUs),
    synod.turns.map(({ byRoleUs }) => byRoleUs?.["bridges"]),
    rival.turns.map(({ cpuUs }) => cpuUs),
  ];
  return `${costs.map((turns) => (median(turns.map((us) => us ?? Number.NaN)) / 1e3).toFixed(2)).join("; ")} ms`;
}
