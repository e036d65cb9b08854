/** For `npm run test:long`: skips the tests of a quick file that lack the tag `long`, because `npm test` runs them. */
import { beforeAll, inject, type RunnerTask } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    /** The quick files that have slow tests, relative to the repository. */
    mixedFiles: readonly string[];
  }
}

const hasLongTest = (task: RunnerTask): boolean =>
  task.type === "test" ? (task.tags ?? []).includes("long") : task.tasks.some(hasLongTest);

/** Sets the mode instead of calling `skip` in a hook, so that no hook of a skipped test or group runs. */
function skipQuickTests(task: RunnerTask): void {
  if (!hasLongTest(task)) Object.assign(task, { mode: "skip", result: { state: "skip" } });
  if (task.type === "suite") task.tasks.forEach(skipQuickTests);
}

// Vitest demands a pattern as the first parameter.
// oxlint-disable-next-line no-empty-pattern
beforeAll(({}, file) => {
  if (inject("mixedFiles").includes(file.name)) file.tasks.forEach(skipQuickTests);
});
