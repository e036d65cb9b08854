/** `npm run suite -- recipes`: the manual's recipes with the real packages. Keyv's test suite decides the version of Vitest. */
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import "../../support/runtime-warnings/fail-process.ts";

export default defineConfig({
  resolve: { alias: { synod: join(import.meta.dirname, "../../../src/client/index.ts") } },
  test: {
    include: ["*.test.ts", "values/*.test.ts"],
    globalSetup: ["server.ts"],
    env: { BETTER_AUTH_TELEMETRY: "0" },
    fileParallelism: false,
    expect: { poll: { timeout: 120_000 } },
    testTimeout: 180_000,
    hookTimeout: 180_000,
  },
});
