/** The tables on new isolates. Pure. */
import { median } from "../../test/support/measuring/report.ts";
import { medianRatio } from "../comparison.ts";
import { whole, type Table } from "../run.ts";
import { roles } from "./config.ts";
import { kinds, type Kind, type Sample } from "./isolates.ts";

export interface Measured {
  readonly title: string;
  readonly bytes: number;
  /** By round. */
  readonly samples: readonly Sample[];
}

const loadsOf = ({ samples }: Measured): readonly number[] => samples.map(({ loadMs }) => loadMs);

const firstOf = ({ firstMs }: Sample, kind: Kind, role: number): number => firstMs[kind][role] ?? Number.NaN;

/** The columns of the tables on first requests, in the order of `roles`. */
const roleHeads = ["Gateway", "Acceptor", "Replica"];

/** One row for each kind of request, with one figure for each role. Only the first row has the title. */
function rowsByKind(title: string, figure: (kind: Kind, role: number) => string): Table {
  return kinds.map((kind, at) => [at === 0 ? title : "", kind, ...roles.map((_, role) => figure(kind, role))]);
}

/** The load and the first proposal of all roles. */
const totalOf = ({ loadMs, firstMs }: Sample): number => firstMs.proposal.reduce((sum, ms) => sum + loadMs + ms, 0);

export function loadsTable(all: readonly Measured[]): Table {
  const rows = all.map((measured) => [
    measured.title,
    whole(median(loadsOf(measured))),
    whole(median(measured.samples.map(totalOf))),
  ]);
  return [["Processor time, ms", "One load", "Three loads and a first proposal"], ...rows];
}

export function firstRequestsTable(all: readonly Measured[]): Table {
  const rows = all.flatMap(({ title, samples }) =>
    rowsByKind(title, (kind, role) => whole(median(samples.map((sample) => firstOf(sample, kind, role))))),
  );
  return [["Processor time, ms", "First request", ...roleHeads], ...rows];
}

/** @param boundLoadsMs the loads of an app with a binding, by round. */
export function bindingTable(boundLoadsMs: readonly number[], embedded: Measured): Table {
  const share = medianRatio(boundLoadsMs, loadsOf(embedded));
  return [
    ["Processor time", "Load, ms", "Share of the load of `synod init`'s Worker"],
    ["An app with only the client and a binding", whole(median(boundLoadsMs)), share.toFixed(2)],
  ];
}

/** The same project, built from this checkout and from a release. */
export type Pair = readonly [own: Measured, release: Measured];

export function loadSharesTable(version: string, pairs: readonly Pair[]): Table {
  const rows = pairs.map(([own, release]) => [
    own.title,
    (own.bytes / release.bytes).toFixed(2),
    medianRatio(loadsOf(own), loadsOf(release)).toFixed(2),
  ]);
  return [[`Share of ${version}`, "Bytes", "Load"], ...rows];
}

export function requestSharesTable(version: string, pairs: readonly Pair[]): Table {
  const withLoad = ({ samples }: Measured, kind: Kind, role: number): readonly number[] =>
    samples.map((sample) => sample.loadMs + firstOf(sample, kind, role));
  const rows = pairs.flatMap(([own, release]) =>
    rowsByKind(own.title, (kind, role) =>
      medianRatio(withLoad(own, kind, role), withLoad(release, kind, role)).toFixed(2),
    ),
  );
  return [[`Share of ${version}`, "Load and first request", ...roleHeads], ...rows];
}
