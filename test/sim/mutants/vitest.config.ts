/** Runs test files in Node with a mutant's mistake in the code under test. Used by `run-tests.ts`. */
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { nodeFlags } from "./process.ts";

export default defineConfig({
  root: fileURLToPath(new URL("../../..", import.meta.url)),
  test: {
    include: ["test/sim/**/*.test.ts"],
    // Node loads the modules itself, as in the ordinary tests. So the hook can change them.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    execArgv: [...nodeFlags, "--import", new URL("hook.ts", import.meta.url).href],
    setupFiles: ["test/support/compile-cache.ts"],
  },
});
