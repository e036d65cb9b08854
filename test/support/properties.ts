/** The size of a costly property of fast-check, and two ways to run one besides the plain `assert`. */
import * as fc from "fast-check";

/** `.ci/full` sets this variable. The gate and the mutants do not. */
export const isWholeSize: boolean = process.env["SYNOD_PROPERTIES"] === "whole";

/** Scales a number of runs, or a count that grows with it. The gate makes the first quarter of the runs. */
export const sized = (whole: number): number => (isWholeSize ? whole : Math.ceil(whole / 4));

/** Options that put the failed assertion into the error's message, where the check of a mutant looks for it. */
export const withErrorInReport = {
  noDefaultPlugins: true,
  plugins: [fc.defaultReporter({ includeErrorInReport: true })],
} as const;

/** Runs a property that may fail. */
export async function detailsOf<Values>(
  property: fc.Property<Values>,
  options: fc.Parameters<Values> = {},
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  await fc.assert(property, { ...options, noDefaultPlugins: true, plugins: [() => ({ onAllRunsComplete: resolve })] });
  return promise;
}
