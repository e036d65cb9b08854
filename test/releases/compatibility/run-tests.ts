/** Runs test files of a stage with Vitest. */
import { availableParallelism } from "node:os";
import { join, relative } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { startVitest, type Reporter, type TestModule } from "vitest/node";
import { LongestFirst } from "../../support/longest-first.ts";
import type { Result } from "./result.ts";

interface Failure {
  readonly message: string;
  readonly diff?: string;
  readonly stack?: string;
}

function textOf({ message, diff, stack = "" }: Failure): string {
  const place = /\d+\.\d+\.\d+\/test\/\S+?:\d+/.exec(stack)?.[0].replace(/\?vitest=\d+/, "");
  const lines = [message, diff, place && `at ${place}`].filter((line) => line !== undefined);
  return stripVTControlCharacters(lines.map((line) => line.slice(0, 1500)).join("\n"));
}

function resultsOf(stage: string, module: TestModule): readonly Result[] {
  const file = relative(stage, module.moduleId);
  const tests = [...module.children.allTests()].flatMap((test): readonly Result[] => {
    const { state, errors = [] } = test.result();
    const name = `${file}: ${test.fullName}`;
    if (state === "skipped") return [];
    return [{ name, errors: state === "passed" ? [] : [state, ...errors.map(textOf)] }];
  });
  // An import or a hook that fails skips the tests.
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors()).map(textOf);
  return errors.length === 0 ? tests : [...tests, { name: file, errors }];
}

/** @param files from the root of the stage. A file that runs no test counts as failed. */
export async function runTests(stage: string, files: readonly string[], timeoutMs: number): Promise<readonly Result[]> {
  const results: Result[] = [];
  const reporter: Reporter = {
    onTestModuleEnd(module) {
      results.push(...resultsOf(stage, module));
    },
    onTestRunEnd(_, errors) {
      results.push(...errors.map((error) => ({ name: "outside of a test", errors: [textOf(error)] })));
    },
  };
  const vitest = await startVitest([], {
    config: false,
    root: stage,
    watch: false,
    include: [...files],
    reporters: [reporter],
    silent: true,
    strictTags: false,
    // The rest is as in the project `processes` of `vitest.config.ts`.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: [join(import.meta.dirname, "../../support/seed-properties.ts")],
    globalSetup: [join(import.meta.dirname, "../../support/bundle-once.ts")],
    expect: { poll: { timeout: (timeoutMs * 2) / 3 } },
    testTimeout: timeoutMs,
    hookTimeout: 180_000,
    sequence: { sequencer: LongestFirst },
    maxWorkers: 2 * availableParallelism(),
  });
  await vitest.close();
  const idle = files.filter((file) => !results.some(({ name }) => name.startsWith(file)));
  return [...results, ...idle.map((name) => ({ name, errors: ["no test ran"] }))];
}
