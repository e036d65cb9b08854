/** Two ways to run a property of fast-check, besides the plain `assert`. */
import * as fc from "fast-check";

/** Options that put the failed assertion into the error's message, where the check of a twin looks for it. */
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
