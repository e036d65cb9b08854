/** Starts a local Synod with all regions in one process. */
import type { ChildProcess } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { isIPv6 } from "node:net";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { noteRootToken, refuseAccidentalOpening } from "./access.ts";
import { bundleWorker, compatibilityDate, gatewayEntry } from "./bundle.ts";
import { writeConfig } from "./config.ts";
import { openDataDirectory, type DataDirectory, type Requested } from "./data-directory.ts";
import { AddressInUse } from "./errors.ts";
import { makeDirectory, makeTemporaryDirectory, writeFile } from "./files.ts";
import { RuntimeProcess } from "./process.ts";
import { untilAnswering } from "./ready.ts";
import { listsOf } from "./regions.ts";
import { settingsBindings, type LauncherSettings } from "./settings.ts";
import { Supervisor } from "./supervisor.ts";
import { ephemeralTimeKey } from "./time-key.ts";

const loopback = "127.0.0.1";

export interface SingleOptions extends LauncherSettings, Omit<Requested, "spare"> {
  /** The data directory. Null: a temporary directory, which is removed at the end. */
  readonly dataDir: string | null;
  readonly host?: string;
  /** 0: the kernel chooses a port. */
  readonly port: number;
  /** The Worker's entry file. Default: `workers/gateway.ts`, as in a deployment. */
  readonly entry?: string;
  /** The files of built modules that the entry imports as `./NAME`. */
  readonly imports?: readonly string[];
  /** Whether a runtime that has run out of file descriptors is started again. Default: true. */
  readonly restarts?: boolean;
  readonly log?: (line: string) => void;
}

export interface Single {
  readonly url: string;
  readonly pid: number;
  readonly dataDir: string;
  readonly regions: readonly string[];
  /** Resolves with a description when the runtime has ended for any reason, and is not restarted. */
  readonly ended: Promise<string>;
  readonly lastOutput: () => string;
  /** The runtime and its keeper. */
  readonly children: readonly ChildProcess[];
  readonly stop: () => Promise<void>;
}

export async function startSingle(options: SingleOptions): Promise<Single> {
  const settings = settingsBindings(options);
  refuseAccidentalOpening(options.dataDir, options.host ?? loopback, options.environment);
  const data = await (options.dataDir === null
    ? openTemporary(options)
    : openDataDirectory(resolve(options.dataDir), "single", options));
  try {
    noteRootToken(data.path, options.environment);
    return await startIn(data, options, settings);
  } catch (error) {
    await data.keeper.release();
    throw error;
  }
}

async function openTemporary(regions: Requested): Promise<DataDirectory> {
  const path = makeTemporaryDirectory(resolve(tmpdir(), "synod-"));
  const data = await openDataDirectory(path, "single", regions).catch((error: unknown) => {
    rmSync(path, { recursive: true, force: true });
    throw error;
  });
  data.keeper.remove(path);
  return data;
}

async function startIn(
  data: DataDirectory,
  options: SingleOptions,
  settings: Readonly<Record<string, string>>,
): Promise<Single> {
  const { host = loopback, port, entry = gatewayEntry, imports = [], restarts = true, log = () => undefined } = options;
  const hostInUrl = isIPv6(host) ? `[${host}]` : host;
  const storageDirectory = join(data.path, "objects");
  const runtimeDirectory = join(data.path, "runtime");
  for (const directory of [storageDirectory, runtimeDirectory]) makeDirectory(directory);
  await bundleWorker(entry, join(runtimeDirectory, "gateway.js"));
  for (const file of imports) writeFile(join(runtimeDirectory, basename(file)), readFileSync(file));
  const configFile = join(runtimeDirectory, "synod.capnp");
  const config = {
    compatibilityDate: compatibilityDate(),
    module: "gateway.js",
    imports: imports.map((file) => basename(file)),
    bindings: {
      SYNOD_REGIONS: listsOf(data).join(";"),
      SYNOD_CLUSTER: data.cluster,
      SYNOD_OPEN: "true",
      SYNOD_HOME: options.regions?.[0] ?? data.regions[0] ?? "",
      ...settings,
      ...ephemeralTimeKey(),
    },
    peers: {},
  };
  const { keeper } = data;
  const startAt = async (at: number): Promise<RuntimeProcess> => {
    const sockets = [{ name: "gateway", address: `${hostInUrl}:${at}` }];
    // The file contains secrets, so only this user may read it.
    writeFile(configFile, writeConfig({ ...config, sockets }), 0o600);
    return start({ configFile, storageDirectory, keeper, log }, `${host}:${at}`);
  };

  const runtime = await startAt(port);
  const boundPort = runtime.port("gateway");
  const url = `http://${reachable(host)}:${boundPort}`;
  try {
    await untilAnswering(url, runtime);
  } catch (error) {
    await runtime.stop();
    throw error;
  }
  const supervisor = new Supervisor(runtime, restarts ? async () => startAt(boundPort) : null, log);
  return {
    url,
    get pid() {
      return supervisor.runtime.pid;
    },
    dataDir: options.dataDir ?? data.path,
    regions: data.regions,
    ended: supervisor.ended,
    lastOutput: () => supervisor.runtime.lastOutput,
    get children() {
      return [supervisor.runtime.child, keeper.child];
    },
    stop: async () => {
      await supervisor.stop();
      await keeper.release();
    },
  };
}

async function start(
  options: Omit<Parameters<typeof RuntimeProcess.start>[0], "sockets">,
  address: string,
): Promise<RuntimeProcess> {
  try {
    return await RuntimeProcess.start({ ...options, sockets: ["gateway"] });
  } catch (error) {
    if (error instanceof AddressInUse) throw new AddressInUse(`${address} is already in use; choose another --port`);
    throw error;
  } finally {
    // The file is deleted: it contains the root token, which must not get into a copy of the data directory.
    rmSync(options.configFile, { force: true });
  }
}

/** The address at which clients on this machine reach `host`. */
function reachable(host: string): string {
  if (host === "0.0.0.0") return "127.0.0.1";
  if (host === "::") return "[::1]";
  return isIPv6(host) ? `[${host}]` : host;
}
