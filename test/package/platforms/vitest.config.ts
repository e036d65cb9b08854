/** `npm run suite -- platforms`: the packed package with other runtimes, other versions of npm, and beside other clients. */
import { defineConfig } from "vitest/config";
import "../../support/runtime-warnings/fail-process.ts";

export default defineConfig({
  test: {
    include: ["*.test.ts"],
    reporters: ["default", "../../support/unmatched-filters.ts"],
    fileParallelism: false,
    expect: { poll: { timeout: 120_000 } },
    testTimeout: 900_000,
    hookTimeout: 900_000,
  },
});
