/**
 * The four kinds of tests. `unit` is plain Node and quick: the core and the tooling. `runtime` runs inside the platform's
 * own runtime, with its Durable Objects. `simulation` computes for long: models, random runs, whole clusters in virtual
 * time. `processes` starts real processes and kills them, and mostly waits. Files share their workers (`isolate`), which
 * take up to five seconds to start, so no file may leave anything behind. `scripts/test.ts` runs two kinds at a time.
 */
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { buildApiDocument } from "./src/launcher/api-document.ts";
import { buildConsole } from "./src/launcher/console.ts";
import { ephemeralTimeKey } from "./src/launcher/time-key.ts";
import { includedIn, mixedFiles } from "./test/suites.ts";
import { leaveDeveloperSettings } from "./test/support/developer-settings.ts";
import { LongestFirst } from "./test/support/longest-first.ts";
// This process starts the runtime of the project `runtime`, whose tests cannot see its output.
import "./test/support/runtime-warnings/fail-process.ts";

/** `test/suites.ts` explains the values. */
const suite = process.env["SYNOD_TESTS"];
const isLongSuite = ["long", "gate", "rest"].includes(suite ?? "");

const tags = [
  { name: "long", description: "Too slow for `npm test`.", ...(suite === "quick" && { skip: true }) },
  { name: "repeat", description: "Repeats a check of the gate.", ...(suite === "gate" && { skip: true }) },
];

/** With these options, the long suite does not repeat the quick tests of the files that it shares with `npm test`. */
const withoutRepeats = (setupFiles: readonly string[]) => ({
  setupFiles: [...setupFiles, ...(isLongSuite ? ["test/support/only-long.ts"] : [])],
  provide: { mixedFiles: mixedFiles() },
});

/**
 * A machine that other work holds up may let a long test with processes or objects run out of time: it gets a second try. A
 * wrong answer gets none.
 */
const retry = suite === "quick" ? 0 : { count: 1, condition: /timed out/i };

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
          include: includedIn("unit", suite),
          ...withoutRepeats(native.setupFiles),
          tags,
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
          retry,
          include: includedIn("runtime", suite),
          tags,
          // What checks look at must listen outside of the runtime.
          globalSetup: ["test/runtime/checked-server.ts"],
          ...withoutRepeats(["test/runtime/worker-import.ts", "test/runtime/warm-up.ts", "test/runtime/clean-up.ts"]),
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
          name: "simulation",
          include: includedIn("simulation", suite),
          tags,
          // How long they compute is the machine's business.
          testTimeout: 3_600_000,
          hookTimeout: 3_600_000,
          isolate: false,
          // `npm test` has one simulation. After the unit tests, it would run alone and leave the other cores idle.
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...native,
          name: "processes",
          include: includedIn("processes", suite),
          ...withoutRepeats([...native.setupFiles, "test/support/runtime-warnings/fail-tests.ts"]),
          tags,
          globalSetup: ["test/processes/support/bundle-once.ts"],
          // What is waited for comes at once on an idle machine, and some time on a busy one.
          expect: { poll: { timeout: 120_000 } },
          testTimeout: 180_000,
          hookTimeout: 180_000,
          retry,
          maxWorkers: 4,
          isolate: false,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
