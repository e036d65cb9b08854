/** Runs a checkout's Synod on a data directory: to fill it, or on a copy of what a released version left. */
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type * as Library from "../../../src/client/index.ts";
import type * as ClusterLauncher from "../../../src/launcher/cluster.ts";
import type * as SingleLauncher from "../../../src/launcher/single.ts";
import { unpack, type Archive } from "./archive.ts";

/** As `npm start` runs it, as `npm run cluster` does, inside a Worker with handlers of jobs, or in one that also declares plans. */
export type Shape = "single" | "cluster" | "app" | "plans";

export interface Running {
  /** One URL, or one for each region. */
  readonly urls: readonly string[];
  /** Kills the process behind one of `urls`, without warning. */
  readonly kill: (at: number) => Promise<void>;
  readonly stop: () => Promise<void>;
  /** Runs the command of the same checkout against the first URL. @throws if it fails. */
  readonly synod: (...args: readonly string[]) => Promise<void>;
  /** Connects the library of the same checkout to the first URL. */
  readonly connect: (namespace: string) => Promise<Library.Synod>;
}

/** Writes the Worker's entry file beside `dataDir`. @param stoppedAt see `entryOf`. */
export async function start(
  checkout: string,
  shape: Shape,
  dataDir: string,
  stoppedAt: number | null = null,
): Promise<Running> {
  // The releases have their launcher in `scripts`.
  const folder = existsSync(join(checkout, "src/launcher")) ? "src/launcher" : "scripts/runtime";
  const load = async (launcher: string): Promise<unknown> =>
    import(pathToFileURL(join(checkout, folder, launcher)).href);
  // Health checks may ask this machine, where the test answers them.
  const options = { dataDir, checkPrivate: true };
  const commandAt =
    (url = ""): Running["synod"] =>
    async (...args) => {
      await promisify(execFile)(process.execPath, [join(checkout, "src/cli/main.ts"), ...args, "--url", url]);
    };
  const libraryAt =
    (url = ""): Running["connect"] =>
    async (namespace) => {
      const { Synod } = (await import(pathToFileURL(join(checkout, "src/client/index.ts")).href)) as typeof Library;
      return new Synod(url, { namespace, timeout: 120 });
    };
  if (shape === "cluster") {
    const { startCluster } = (await load("cluster.ts")) as typeof ClusterLauncher;
    const { regions, kill, stop } = await startCluster(options);
    return {
      urls: regions.map(({ url }) => url),
      kill: async (at) => {
        await kill(regions[at]?.region ?? "");
      },
      stop,
      synod: commandAt(regions[0]?.url),
      connect: libraryAt(regions[0]?.url),
    };
  }
  const { startSingle } = (await load("single.ts")) as typeof SingleLauncher;
  const entry = `${dataDir}-entry.ts`;
  writeFileSync(entry, entryOf(checkout, shape, stoppedAt));
  const { url, pid, ended, stop } = await startSingle({ ...options, entry, port: 0 });
  return {
    urls: [url],
    async kill() {
      process.kill(pid, "SIGKILL");
      await ended;
    },
    stop,
    synod: commandAt(url),
    connect: libraryAt(url),
  };
}

/** Opens a copy. A single process resumes at the archive's time. A cluster's data has nothing that expires. */
export async function open(checkout: string, shape: Shape, archive: Archive): Promise<Running> {
  const directory = mkdtempSync(join(tmpdir(), "synod-opened-"));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  try {
    const data = join(directory, "data");
    unpack(archive, data);
    const running = await start(checkout, shape, data, archive.stoppedAt);
    return {
      ...running,
      async stop() {
        await running.stop();
        remove();
      },
    };
  } catch (error) {
    remove();
    throw error;
  }
}

/**
 * The Worker of a single process.
 * @param stoppedAt the time at which the slow clock begins. Null: the Worker writes the data, by the machine's clock.
 */
function entryOf(checkout: string, shape: Shape, stoppedAt: number | null): string {
  const clock = JSON.stringify(fileURLToPath(new URL("./slow-clock.ts", import.meta.url)));
  const isApp = shape === "app" || shape === "plans";
  const worker = JSON.stringify(join(checkout, isApp ? "workers/package.ts" : "workers/gateway.ts"));
  const classes = ["Acceptor", "Clock", "Replica"];
  const slowed = `import { bySlowClock, setClock, withPatientStandbys } from ${clock};
setClock(${stoppedAt});
export const Checker = withPatientStandbys(bySlowClock(worker.Checker));
${classes.map((name) => `export const ${name} = bySlowClock(worker.${name});`).join("\n")}`;
  const plans = {
    workflows: { welcome: { steps: { send: { queue: "mail" } } } },
    schedules: { leap: { cron: "0 0 29 2 *", zone: "UTC", run: { workflow: "welcome" } } },
  };
  // The reader drops a setting of `reports`. That setting gets its default only if the stored declaration is read.
  const app = `const handler = (job) => "handled " + job.data;
export const Jobs = worker.jobs({
  mail: { handler, attempts: 5, concurrency: 2 },
  reports: { handler, attempts: 4, ${stoppedAt === null ? "concurrency: 1" : ""} },
}, ${JSON.stringify(shape === "plans" ? plans : {})});`;
  return `import * as worker from ${worker};
export { default } from ${worker};
export * from ${worker};
${isApp ? app : ""}
${stoppedAt === null ? "" : slowed}
`;
}
