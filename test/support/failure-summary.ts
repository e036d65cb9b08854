/** A reporter that repeats each failure briefly at the end, because a CI service may show only the last lines of a log. */
import { stripVTControlCharacters } from "node:util";
import type { Reporter, TestModule } from "vitest/node";

const shownCharacters = 500;

export default class FailureSummary implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const test of modules.flatMap((module) => [...module.children.allTests("failed")])) {
      const [error] = test.result().errors ?? [];
      const cause = stripVTControlCharacters(`${error?.message ?? ""} ${error?.actual ?? ""}`).replaceAll(/\s+/g, " ");
      console.log(`FAILED ${test.module.relativeModuleId} > ${test.fullName}: ${cause.slice(0, shownCharacters)}`);
    }
  }
}
