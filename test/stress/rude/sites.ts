/** Starts Synod in each of the three ways in which it runs, with workerd's inspector and with the probes of `worker`. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type * as Cluster from "../../../src/launcher/cluster.ts";
import type * as Single from "../../../src/launcher/single.ts";

export const siteNames = ["single", "cluster", "app"] as const;
export type SiteName = (typeof siteNames)[number];

export interface Site {
  /** The gateway that is nearest to each region. */
  readonly gateways: readonly { readonly region: string; readonly url: string }[];
  /** The paths below which each gateway serves the API. */
  readonly mounts: readonly string[];
  /** The URL of each process's inspector. */
  readonly inspectors: readonly string[];
  readonly stop: () => Promise<void>;
}

export interface SiteOptions {
  /** The repository whose launcher, Worker and workerd run. */
  readonly checkout: string;
  readonly secret: string;
  readonly log: (line: string) => void;
}

/**
 * The launchers pass no flags to workerd. So the package `workerd` names a script instead, which adds the inspector.
 * @returns a function that undoes this.
 */
function addInspector(checkout: string, directory: string): () => void {
  const require = createRequire(join(checkout, "package.json"));
  const real = require("workerd") as { readonly default: string };
  const module = require.cache[require.resolve("workerd")];
  if (module === undefined) throw new Error("the package workerd is not in the cache of modules");

  const script = join(directory, "workerd");
  // workerd reports its ports on descriptor 3. The script copies that report to a file with the process's id.
  const command = `exec '${real.default}' "$@" --inspector-addr 127.0.0.1:0 3> >(tee '${directory}/'$$ >&3)`;
  writeFileSync(script, `#!/usr/bin/env bash\n${command}\n`, { mode: 0o700 });
  module.exports = { default: script };
  return () => void (module.exports = real);
}

function inspectorOf(directory: string, pid: number): string {
  const report = readFileSync(join(directory, String(pid)), "utf8");
  const port = /"listen-inspector".*"port":(\d+)/.exec(report)?.[1];
  if (port === undefined) throw new Error(`workerd has reported no inspector: ${report}`);
  return `ws://127.0.0.1:${port}/main`;
}

/** Copies the folder `worker`, so that it imports the sources of the checkout. */
function copyWorker(checkout: string, to: string): void {
  const from = join(import.meta.dirname, "worker");
  mkdirSync(to);
  for (const name of readdirSync(from).filter((one) => one.endsWith(".ts")))
    writeFileSync(join(to, name), readFileSync(join(from, name), "utf8").replaceAll('"../../../../', `"${checkout}/`));
}

export async function openSite(name: SiteName, { checkout, secret, log }: SiteOptions): Promise<Site> {
  const directory = mkdtempSync(join(tmpdir(), "synod-rude-"));
  const removeInspector = addInspector(checkout, directory);
  const clear = (): void => {
    removeInspector();
    rmSync(directory, { recursive: true, force: true });
  };
  copyWorker(checkout, join(directory, "worker"));
  const options = {
    entry: join(directory, "worker", name === "app" ? "app.ts" : "gateway.ts"),
    dataDir: join(directory, "data"),
    checkPrivate: true,
    environment: { SYNOD_TOKEN: secret, SYNOD_AUDIT: "false" },
    log,
  };

  const siteOf = (regions: readonly Omit<Cluster.ClusterRegion, "socketPath">[], stop: Site["stop"]): Site => ({
    gateways: regions.map(({ region, url }) => ({ region, url })),
    mounts: name === "app" ? ["/synod", "/synod", "", "", "/hasty/0", "/hasty/5"] : [""],
    inspectors: [...new Set(regions.map(({ pid }) => inspectorOf(directory, pid)))],
    stop: async () => stop().finally(clear),
  });
  try {
    if (name === "cluster") {
      const { startCluster } = (await import(join(checkout, "src/launcher/cluster.ts"))) as typeof Cluster;
      const { regions, stop } = await startCluster({ ...options, links: false });
      return siteOf(regions, stop);
    }
    const { startSingle } = (await import(join(checkout, "src/launcher/single.ts"))) as typeof Single;
    const { regions, url, pid, stop } = await startSingle({ ...options, port: 0, restarts: false });
    return siteOf(
      regions.map((region) => ({ region, url, pid })),
      stop,
    );
  } catch (error) {
    clear();
    throw error;
  }
}
