/**
 * Starts one process of the runtime (workerd) for each region, so that a region can really be killed. Regions reach
 * each other directly, or through links: proxies that can delay or cut the traffic.
 */
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { serveControl } from "./links/control.ts";
import { Network, type LinkChange } from "./links/network.ts";
import { checkRoundTrips } from "./links/round-trips.ts";
import { noteRootToken, refuseAccidentalOpening } from "./access.ts";
import { bundleWorker, compatibilityDate, gatewayEntry } from "./bundle.ts";
import { writeConfig } from "./config.ts";
import { openDataDirectory, chooseRegions, type DataDirectory, type Requested } from "./data-directory.ts";
import { UsageError } from "../program/errors.ts";
import { makeDirectory, makeTemporaryDirectory, writeFile } from "./files.ts";
import { Region, type RestartPolicy } from "./region.ts";
import { allRegions, listsOf } from "./regions.ts";
import { settingsBindings, type LauncherSettings } from "./settings.ts";
import { ephemeralTimeKey } from "./time-key.ts";

export interface ClusterOptions extends LauncherSettings, Requested {
  /** The port of the first region's gateway. The others get the next ports. 0 (default): free ports are chosen. */
  readonly basePort?: number;
  /** Default: a temporary directory, which is removed at the end. */
  readonly dataDir?: string | undefined;
  /** Round trips between regions in milliseconds: `{"wnam-enam": 60}`. */
  readonly rtt?: Readonly<Record<string, unknown>>;
  /** Whether the regions are connected by links that can be delayed and cut. Default: true. */
  readonly links?: boolean;
  /** The port of the control API. Absent: none. 0: the kernel chooses one. */
  readonly controlPort?: number | undefined;
  /** The Worker's entry file. Default: `workers/gateway.ts`, as in a deployment. */
  readonly entry?: string;
  readonly log?: (line: string) => void;
  /** If present, a region whose process ends by itself is restarted, and these callbacks report that. */
  readonly restartPolicy?: ClusterRestartPolicy;
}

export interface ClusterRestartPolicy {
  readonly ended: (region: string, how: string, startsAgainInMs: number) => void;
  readonly started: (region: ClusterRegion) => void;
}

export interface ClusterRegion {
  readonly region: string;
  readonly url: string;
  /** The path of the socket at which the other regions reach this region. */
  readonly socketPath: string;
  /** The id of the region's process, or of the last one if it has ended. */
  readonly pid: number;
}

export interface Cluster {
  readonly regions: readonly ClusterRegion[];
  /** The secret that other regions must send with their calls to a region's socket (`SYNOD_SECRET`). */
  readonly secret: string;
  readonly controlUrl: string | undefined;
  /** Changes one direction of a link. */
  readonly link: (from: string, to: string, change: LinkChange) => void;
  /** Restores all links: uncut, with their initial round trip. */
  readonly heal: () => void;
  /** Sends a signal to the region's process. Default: SIGKILL. */
  readonly kill: (region: string, signal?: NodeJS.Signals) => Promise<ClusterRegion>;
  readonly restart: (region: string) => Promise<ClusterRegion>;
  /** Kills the region, deletes its storage, and starts it again. */
  readonly wipe: (region: string) => Promise<ClusterRegion>;
  readonly stop: () => Promise<void>;
}

export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const temporary =
    options.dataDir === undefined ? makeTemporaryDirectory(join(tmpdir(), "synod-cluster-")) : undefined;
  const undo = new AsyncDisposableStack();
  let stopping: Promise<void> | undefined;
  // A second call shares the first call's promise. A second `disposeAsync` would return before the steps have ended.
  const stop = async (): Promise<void> => (stopping ??= undo.disposeAsync());
  if (temporary !== undefined) undo.defer(() => rmSync(temporary, { recursive: true, force: true }));
  try {
    return await startIn(resolve(temporary ?? options.dataDir ?? ""), options, undo, stop);
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * The directory of the sockets. It is not the data directory, because the path of a socket has at most a hundred
 * characters, and the runtime's configuration accepts only ASCII.
 */
const socketRoot = (): string => (/^[\x20-\x7e]{1,72}$/.test(tmpdir()) ? tmpdir() : "/tmp");

async function startIn(
  directory: string,
  options: ClusterOptions,
  undo: AsyncDisposableStack,
  stop: () => Promise<void>,
): Promise<Cluster> {
  const roundTrips = checkRoundTrips(options.rtt ?? {}, allRegions(chooseRegions(directory, "cluster", options)));
  const settings = settingsBindings(options);
  refuseAccidentalOpening(directory, "127.0.0.1", options.environment);
  const data = await openDataDirectory(directory, "cluster", options);
  undo.defer(() => data.keeper.release());
  noteRootToken(directory, options.environment);
  const names = allRegions(data);
  if (options.dataDir === undefined) data.keeper.remove(directory);
  const { basePort = 0, entry = gatewayEntry, log = () => undefined } = options;
  if (basePort + names.length > 65_536) throw new UsageError(`base port ${basePort} leaves no room`);

  const byName = new Map<string, Region>();
  const find = (name: string): Region => {
    const region = byName.get(name);
    if (region === undefined) throw new UsageError(`unknown region "${name}"`);
    return region;
  };
  const sockets = makeTemporaryDirectory(join(socketRoot(), "synod-sockets-"));
  data.keeper.remove(sockets);
  const socketOf = (name: string): string => join(sockets, name);
  const network = options.links === false ? null : await Network.open(names, roundTrips, socketOf);
  undo.defer(() => network?.close());
  const addressOf = (from: string, to: string): string => network?.address(from, to) ?? `unix:${socketOf(to)}`;
  await bundleWorker(entry, join(data.path, "gateway.js"));
  const secret = randomBytes(32).toString("hex");
  const timeKey = ephemeralTimeKey();
  for (const [index, name] of names.entries()) {
    const port = basePort === 0 ? 0 : basePort + index;
    const context = {
      data,
      socketOf,
      addressOf,
      secret,
      timeKey,
      settings,
      restartPolicy: restartPolicyOf(options.restartPolicy),
      log: (line: string) => log(`${name}: ${line}`),
    };
    byName.set(name, createRegion(name, port, context));
  }
  const regions = [...byName.values()];
  undo.defer(async () => {
    await Promise.all(regions.map((region) => region.stop()));
  });
  await Promise.all(regions.map((region) => region.start()));

  const cluster = {
    get regions() {
      return regions.map(describe);
    },
    secret,
    link: (from: string, to: string, change: LinkChange) => void linksOf(network).change(from, to, change),
    heal: () => linksOf(network).heal(),
    kill: async (name: string, signal: NodeJS.Signals = "SIGKILL") => {
      await find(name).signal(signal);
      return describe(find(name));
    },
    restart: async (name: string) => {
      await find(name).restart();
      return describe(find(name));
    },
    wipe: async (name: string) => {
      await find(name).wipe();
      return describe(find(name));
    },
    stop,
  };
  let controlUrl: string | undefined;
  if (options.controlPort !== undefined) {
    const has = (name: string): boolean => byName.has(name);
    const { kill, restart, wipe } = cluster;
    const control = await serveControl(options.controlPort, { network: linksOf(network), has, kill, restart, wipe });
    undo.defer(() => control.close());
    controlUrl = control.url;
  }
  // `Object.assign` keeps the getter `regions`. A spread would copy its current value.
  return Object.assign(cluster, { controlUrl });
}

function linksOf(network: Network | null): Network {
  if (network === null) throw new UsageError("this cluster was started without links");
  return network;
}

interface RegionContext {
  readonly data: DataDirectory;
  readonly socketOf: (region: string) => string;
  /** The address at which one region reaches another. */
  readonly addressOf: (from: string, to: string) => string;
  readonly secret: string;
  /** The key that signs time receipts. All regions have the same key, as in a deployment. */
  readonly timeKey: Readonly<Record<string, string>>;
  readonly settings: Readonly<Record<string, string>>;
  readonly restartPolicy: RestartPolicy | undefined;
  readonly log: (line: string) => void;
}

const restartPolicyOf = (policy: ClusterRestartPolicy | undefined): RestartPolicy | undefined =>
  policy && {
    ended: ({ name }, how, startsAgainInMs) => policy.ended(name, how, startsAgainInMs),
    started: (region) => policy.started(describe(region)),
  };

function createRegion(name: string, port: number, context: RegionContext): Region {
  const { data, socketOf, addressOf, secret, timeKey, settings, restartPolicy, log } = context;
  const home = join(data.path, name);
  const storageDirectory = join(home, "objects");
  makeDirectory(storageDirectory);
  const others = allRegions(data).filter((other) => other !== name);
  const configure = (gatewayPort: number): string => {
    const configFile = join(home, "synod.capnp");
    const text = writeConfig({
      compatibilityDate: compatibilityDate(),
      module: "../gateway.js",
      bindings: {
        SYNOD_REGIONS: listsOf(data).join(";"),
        SYNOD_CLUSTER: data.cluster,
        SYNOD_OPEN: "true",
        SYNOD_HOME: name,
        SYNOD_SECRET: secret,
        ...settings,
        ...timeKey,
      },
      sockets: [
        { name: "gateway", address: `127.0.0.1:${gatewayPort}` },
        { name: "door", address: `unix:${socketOf(name)}`, entrypoint: "Door" },
      ],
      peers: Object.fromEntries(others.map((other) => [other, addressOf(name, other)])),
    });
    // The file contains secrets, so only this user may read it.
    writeFile(configFile, text, 0o600);
    return configFile;
  };
  return new Region({
    region: name,
    socketPath: socketOf(name),
    storageDirectory,
    keeper: data.keeper,
    port,
    configure,
    log,
    restartPolicy,
  });
}

const describe = (region: Region): ClusterRegion => ({
  region: region.name,
  url: region.url,
  socketPath: region.socketPath,
  pid: region.pid,
});
