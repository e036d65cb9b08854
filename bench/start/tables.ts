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

/** One figure for each role. */
const cellOf = (figure: (role: number) => string): string => roles.map((_, role) => figure(role)).join("; ");

/** The load and the first proposal of all roles. */
const totalOf = ({ loadMs, firstMs }: Sample): number => firstMs.proposal.reduce((sum, ms) => sum + loadMs + ms, 0);

export function timesTable(all: readonly Measured[]): Table {
  const rows = all.map((measured) => {
    const { title, samples } = measured;
    const firstRequests = kinds.map((kind) =>
      cellOf((role) => whole(median(samples.map((sample) => firstOf(sample, kind, role))))),
    );
    return [title, whole(median(loadsOf(measured))), ...firstRequests, whole(median(samples.map(totalOf)))];
  });
  return [
    ["Processor time, ms", "Load", ...kinds.map((kind) => `First ${kind}`), "Three loads and a proposal"],
    ...rows,
  ];
}

/** @param boundLoadsMs the loads of an app with a binding, by round. */
export function bindingTable(boundLoadsMs: readonly number[], embedded: Measured): Table {
  const share = medianRatio(boundLoadsMs, loadsOf(embedded));
  return [
    ["Processor time", "Load, ms", "Share of the load of `synod init`'s Worker"],
    ["An app with only the client and a binding", whole(median(boundLoadsMs)), share.toFixed(2)],
  ];
}

export function sharesTable(version: string, pairs: readonly (readonly [own: Measured, release: Measured])[]): Table {
  const rows = pairs.map(([own, release]) => {
    const withLoad = ({ samples }: Measured, kind: Kind, role: number): readonly number[] =>
      samples.map((sample) => sample.loadMs + firstOf(sample, kind, role));
    const firstRequests = kinds.map((kind) =>
      cellOf((role) => medianRatio(withLoad(own, kind, role), withLoad(release, kind, role)).toFixed(2)),
    );
    const load = medianRatio(loadsOf(own), loadsOf(release));
    return [own.title, (own.bytes / release.bytes).toFixed(2), load.toFixed(2), ...firstRequests];
  });
  return [[`Share of ${version}`, "Bytes", "Load", ...kinds.map((kind) => `With first ${kind}`)], ...rows];
}
