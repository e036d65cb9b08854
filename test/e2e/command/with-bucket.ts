/** `synod/worker` in workerd, with Miniflare's R2 as the bucket of scheduled backups. It ends with the test. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, onTestFinished } from "vitest";
import { bundleWorker, compatibilityDate, gatewayEntry } from "../../../src/launcher/bundle.ts";

export const rootToken = "r".repeat(32);

export interface WithBucket {
  readonly url: string;
  /** Runs the cron trigger. @returns `ok`, or the platform's outcome with the run's log line. */
  cron(): Promise<string>;
  /** The keys of the first 1,000 files in the bucket. */
  files(prefix: string): Promise<readonly string[]>;
  addEmptyFile(key: string): Promise<void>;
  /** Miniflare ends workerd with SIGKILL. */
  kill(): Promise<void>;
}

/** Deployments in one directory share the bucket. Each name has its own Durable Objects. */
export async function deployWithBucket(
  directory: string,
  name: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<WithBucket> {
  const path = join(directory, "gateway.js");
  await bundleWorker(join(gatewayEntry, "../package.ts"), path);
  const objects = ["Acceptor", "Replica", "Clock", "Checker"].map(
    (className) => [className.toUpperCase(), { className, useSQLite: true }] as const,
  );
  let logLine = "";
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      name,
      modules: [{ type: "ESModule", path, contents: readFileSync(path, "utf8") }],
      modulesRoot: directory,
      compatibilityDate: compatibilityDate(),
      bindings: { SYNOD_REGIONS: "wnam,enam,weur", SYNOD_CLUSTER: "synod", SYNOD_TOKEN: rootToken, ...variables },
      durableObjects: Object.fromEntries(objects),
      r2Buckets: { BACKUPS: "backups" },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    resourcePersistencePath: join(directory, "miniflare"),
    handleStructuredLogs: ({ message }) => {
      if (message.includes("scheduled backups")) logLine = message;
    },
    telemetry: { enabled: false },
  });
  let disposal: Promise<void> | undefined;
  const kill = async (): Promise<void> => (disposal ??= miniflare.dispose());
  onTestFinished(kill);
  const bucket = await miniflare.getR2Bucket("BACKUPS");
  return {
    url: (await miniflare.ready).origin,
    async cron() {
      logLine = "";
      const { outcome, noRetry } = await (await miniflare.getWorker()).scheduled({});
      expect(noRetry, "the platform must not repeat a failed run").toBe(true);
      return outcome === "ok" ? outcome : `${outcome} ${logLine}`;
    },
    files: async (prefix) => (await bucket.list({ prefix })).objects.map(({ key }) => key),
    addEmptyFile: async (key) => {
      await bucket.put(key, "");
    },
    kill,
  };
}
