/** Bundles a user's Worker, and gives Miniflare's options for it. `SYNOD_HOME` is not set, as in a deployment. */
import { build } from "esbuild";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";
import { withApiDocument } from "../../../src/launcher/api-document.ts";
import { withConsole } from "../../../src/launcher/console.ts";

export const token = "r".repeat(32);
const classes = ["Acceptor", "Replica", "Clock", "Checker"];
export const durableObjects = Object.fromEntries(
  classes.map((name) => [name.toUpperCase(), { className: name, useSQLite: true }]),
);

export async function workerOf(name: string, entry: string, isSeparate: boolean) {
  const { outputFiles } = await build({
    entryPoints: [entry],
    write: false,
    bundle: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*"],
    define: isSeparate ? { SEPARATE: "true" } : {},
    plugins: [withConsole, withApiDocument],
  });
  return {
    name,
    modulesRoot: "/",
    modules: outputFiles.map(({ text }) => ({ type: "ESModule" as const, path: `/${name}.js`, contents: text })),
    compatibilityDate: compatibilityDate(),
    bindings: {
      ...{ SYNOD_REGIONS: "wnam,enam,weur", SYNOD_CLUSTER: "synod", SYNOD_TOKEN: token, SYNOD_TRACE_URL: "" },
      ...{ GREETING: "hello", SYNOD_JOBS_NOTE: "a variable, not a Worker" },
    },
  };
}
