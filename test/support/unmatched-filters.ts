/**
 * A reporter that fails a run whose command line asks for tests that do not exist. Vitest accepts a path without a file
 * if another path has one. It also passes if a name selects no test.
 */
import { resolve } from "node:path";
import { parseCLI, type Reporter, type TestModule } from "vitest/node";

export interface TestFile {
  /** Absolute. */
  readonly path: string;
  readonly hasRunTests: boolean;
}

/** @param args the arguments of `vitest`. @returns a message for each filter that has selected nothing. */
export function unmatchedFilters(args: readonly string[], files: readonly TestFile[]): readonly string[] {
  const { filter: paths, options } = parseCLI(["vitest", ...args], { allowUnknownOptions: true });
  const faults = paths
    .filter((filter) => !files.some(({ path }) => matches(filter, path)))
    .map((filter) => `No test file of this run matches "${filter}". The flag --slow selects the files *.slow.test.ts.`);

  if (options.testNamePattern !== undefined && !files.some(({ hasRunTests }) => hasRunTests))
    faults.push("No test with that name has run.");
  return faults;
}

/** As in Vitest, a filter is a part of the path in any case, and may end with a line number. */
function matches(filter: string, path: string): boolean {
  const part = filter.replace(/:\d+$/, "");
  const normalized = (text: string): string => text.replaceAll("\\", "/").toLowerCase();
  return [part, resolve(part)].some((form) => normalized(path).includes(normalized(form)));
}

export default class UnmatchedFilters implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const args = process.argv.slice(2);
    // In watch mode, a later run has only the changed files.
    if (args[0] !== "run") return;

    const files = modules.map(({ moduleId, children }) => ({
      path: moduleId,
      hasRunTests: [...children.allTests("passed"), ...children.allTests("failed")].length > 0,
    }));
    for (const fault of unmatchedFilters(args, files)) {
      console.error(`FAILED: ${fault}`);
      process.exitCode = 1;
    }
  }
}
