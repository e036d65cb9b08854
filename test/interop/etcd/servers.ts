/**
 * Starts the compared servers: Debian's etcd, and Synod as `npm start` runs it. Each gets a temporary directory and
 * free loopback ports. Stopping one ends its process by id and removes the directory.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch } from "../../support/processes/launched.ts";
import { whileRunning } from "../../support/processes/while-running.ts";

/** The Debian package of each program. */
export const packages = { etcd: "etcd-server", etcd3gw: "python3-etcd3gw", etcd3: "python3-etcd3" } as const;

export interface Server {
  readonly name: "etcd" | "synod";
  /** The base URL, without `/v3`. */
  readonly url: string;
  readonly stop: () => Promise<void>;
}

/** @returns the version, or null where etcd is not installed. */
export function etcdVersion(): string | null {
  const { stdout, error } = spawnSync("etcd", ["--version"], { encoding: "utf8" });
  return error === undefined ? (/etcd Version: (\S+)/.exec(stdout)?.[1] ?? null) : null;
}

/** Finds an unused TCP port. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}

async function isHealthy(url: string): Promise<boolean> {
  const answer = await fetch(`${url}/health`).catch(() => null);
  return answer?.ok === true;
}

export async function startEtcd(): Promise<Server> {
  const directory = mkdtempSync(join(tmpdir(), "synod-etcd-"));
  const [url, peers] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const flags = {
    "data-dir": join(directory, "data"),
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `default=${peers}`,
    "log-level": "error",
  };
  const given = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn("etcd", given, { stdio: ["ignore", "ignore", "pipe"] });
  let printed = "";
  child.stderr.on("data", (bytes: Buffer) => (printed = (printed + bytes.toString()).slice(-4000)));
  const ended = once(child, "close");
  const stop = async (): Promise<void> => {
    child.kill("SIGKILL");
    await ended;
    rmSync(directory, { recursive: true, force: true });
  };

  if (await whileRunning(child, async () => isHealthy(url))) return { name: "etcd", url, stop };
  await stop();
  throw new Error(`etcd did not start: ${printed}`);
}

/** @param flags additional flags for `npm start`. */
export async function startSynod(...flags: readonly string[]): Promise<Server> {
  const directory = mkdtempSync(join(tmpdir(), "synod-interop-"));
  const synod = launch("start", "--port", "0", "--data", join(directory, "data"), ...flags);
  const stop = async (): Promise<void> => {
    synod.process.kill("SIGINT");
    await synod.exit;
    rmSync(directory, { recursive: true, force: true });
  };
  const said = (): string => synod.stdout() + synod.stderr();

  const hasStarted = await whileRunning(synod.process, () => said().includes("Ctrl-C ends it."));
  const url = /http:\S+/.exec(synod.stdout())?.[0] ?? "";
  if (hasStarted && (await whileRunning(synod.process, async () => isHealthy(url))))
    return { name: "synod", url, stop };
  await stop();
  throw new Error(`Synod did not start: ${said()}`);
}
