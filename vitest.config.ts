/**
 * A project says how its tests run. Their folder and name say when: see `test/README.md`. `unit` is plain Node. `runtime`
 * runs inside the platform's own runtime, with its Durable Objects. `sim` computes for long, in virtual time. `processes`
 * starts real processes and kills them, and mostly waits. Files share their workers (`isolate`), which take up to five
 * seconds to start, so no file may leave anything behind. No test is retried, because a rare hang is a fault.
 */
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { buildApiDocument } from "./src/launcher/api-document.ts";
import { buildConsole } from "./src/launcher/console.ts";
import { ephemeralTimeKey } from "./src/launcher/time-key.ts";
import { leaveDeveloperSettings } from "./test/support/developer-settings.ts";
import { LongestFirst } from "./test/support/longest-first.ts";
// This process starts the runtime of the project `runtime`, whose tests cannot see its output.
import "./test/support/runtime-warnings/fail-process.ts";

// Tests start hundreds of Node processes. With this cache only the first one strips the types of a module and compiles it.
process.env["NODE_COMPILE_CACHE"] ??= join(import.meta.dirname, "node_modules/.cache/compiled");

leaveDeveloperSettings();

/** Node loads the modules itself. Vitest's loader turns each use of an import into a call, which slows long computations. */
const native = {
  // Only Vitest's loader can add the counters for coverage.
  experimental: { viteModuleRunner: process.argv.includes("--coverage"), nodeLoader: false },
  setupFiles: ["test/support/compile-cache.ts", "test/support/seed-properties.ts"],
  // All cores are busy, so helper threads of the garbage collector only add work.
  execArgv: ["--min-semi-space-size=32", "--initial-old-space-size=512", "--single-threaded-gc"],
};

// The Worker imports both.
await Promise.all([buildConsole(), buildApiDocument()]);

export default defineConfig({
  test: {
    reporters: ["default", "./test/support/failure-summary.ts", "./test/support/unmatched-filters.ts"],
    sequence: { sequencer: LongestFirst },
    maxWorkers: availableParallelism(),
    coverage: {
      // workerd does not offer the coverage of V8.
      provider: "istanbul",
      include: ["{src,workers}/**/*.ts"],
      exclude: ["**/*.d.ts", "{bench,examples,test}/**"],
      reporter: ["text-summary", "html"],
      reportOnFailure: true,
    },
    projects: [
      {
        test: {
          ...native,
          name: "unit",
          include: ["test/unit/**/*.test.ts"],
          testTimeout: 300_000,
          expect: { poll: { timeout: 120_000 } },
          isolate: false,
          sequence: { groupOrder: 2 },
        },
      },
      {
        plugins: [
          cloudflareTest({
            wrangler: { configPath: "./wrangler.toml" },
            // Tests ask nobody outside this machine where they run, and need no token.
            miniflare: {
              // Tests and Worker share one isolate there, and no request may settle another's promise.
              r2Buckets: ["BACKUPS"],
              bindings: {
                SYNOD_TRACE_URL: "",
                SYNOD_OPEN: "true",
                SYNOD_CHECK_PRIVATE: "true",
                SYNOD_CHECK_ADDRESSES: "true",
                SYNOD_GATHER: "false",
                ...ephemeralTimeKey(),
              },
            },
          }),
        ],
        test: {
          name: "runtime",
          // Nothing here is slow; a machine may be.
          expect: { poll: { timeout: 120_000 } },
          testTimeout: 180_000,
          hookTimeout: 180_000,
          include: ["test/runtime/**/*.test.ts", "test/e2e/runtime/**/*.test.ts"],
          // What checks look at must listen outside of the runtime.
          globalSetup: ["test/runtime/checked-server.ts"],
          setupFiles: ["test/runtime/worker-import.ts", "test/runtime/warm-up.ts", "test/runtime/clean-up.ts"],
          // They wait more than they compute; left to itself vitest runs one file at a time on two cores. No other project is
          // in their group: a runtime is kept only for a file that follows at once.
          maxWorkers: 3,
          isolate: false,
          sequence: { groupOrder: 0 },
        },
      },
      {
        test: {
          ...native,
          name: "sim",
          include: ["test/sim/**/*.test.ts"],
          // How long they compute is the machine's business.
          testTimeout: 3_600_000,
          hookTimeout: 3_600_000,
          isolate: false,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...native,
          name: "processes",
          // The folders in `package` that have tests also have their own packages, and their own Vitest.
          include: [
            "test/{repo,releases,stress,interop}/**/*.test.ts",
            "test/{e2e,package}/*.test.ts",
            "test/e2e/!(runtime)/**/*.test.ts",
          ],
          setupFiles: [...native.setupFiles, "test/support/runtime-warnings/fail-tests.ts"],
          globalSetup: ["test/support/bundle-once.ts"],
          // What is waited for comes at once on an idle machine, and some time on a busy one.
          expect: { poll: { timeout: 120_000 } },
          testTimeout: 180_000,
          hookTimeout: 180_000,
          maxWorkers: 4,
          isolate: false,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
