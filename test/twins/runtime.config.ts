/** Runs test files in workerd with a twin's mistake in the code under test. Used by `run-tests.ts`. */
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { fileURLToPath, pathToFileURL } from "node:url";
import { defineConfig } from "vitest/config";
import { editsByUrl } from "./chosen.ts";
import { appliedAll } from "./twin.ts";

const edits = editsByUrl();

const mistake = {
  name: "twin",
  // Before the types are stripped: the text must be the one on disk.
  enforce: "pre",
  transform(source: string, id: string) {
    const here = edits.get(pathToFileURL(id).href);
    return here === undefined ? null : { code: appliedAll(here, source), map: null };
  },
} as const;

export default defineConfig({
  root: fileURLToPath(new URL("../..", import.meta.url)),
  plugins: [
    mistake,
    cloudflareTest({
      wrangler: { configPath: "./wrangler.toml" },
      // As in the runtime tests: where requests may settle each other's promises, sound code fails too.
      miniflare: {
        r2Buckets: ["BACKUPS"],
        bindings: { SYNOD_TRACE_URL: "", SYNOD_OPEN: "true", SYNOD_GATHER: "false" },
      },
    }),
  ],
  test: {
    include: ["test/runtime/**/*.test.ts"],
    tags: [{ name: "long" }],
    // On a busy machine sound code needs the warm-up and the time limits of the runtime tests, too.
    setupFiles: ["test/runtime/worker-import.ts", "test/runtime/warm-up.ts"],
    expect: { poll: { timeout: 30_000 } },
    testTimeout: 180_000,
    hookTimeout: 180_000,
    // A cached module could contain the mistake of another twin.
    fsModuleCache: false,
  },
});
