/** Tests `npm run cluster`: one process for each region, control of the links, and cleanup. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { startCluster, type Cluster } from "../../src/launcher/cluster.ts";
import { Network } from "../../src/launcher/links/network.ts";
import { endLaunched, launch, processesNaming, type Launched } from "../support/processes/launched.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-cluster-test-"));

afterEach(endLaunched);
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** True for any HTTP response. */
async function answers(url: string): Promise<boolean> {
  try {
    await fetch(url, { signal: AbortSignal.timeout(2_000) });
    return true;
  } catch {
    return false;
  }
}

/** The path of a socket on which this process listens. */
function unixSocketOf(pid: number): string {
  const open = readdirSync(`/proc/${pid}/fd`).map(
    (fd) => statSync(`/proc/${pid}/fd/${fd}`, { throwIfNoEntry: false })?.ino,
  );
  const sockets = readFileSync("/proc/net/unix", "utf8").matchAll(/(\d+) (\/.*)/g);
  return [...sockets].find(([, inode]) => open.includes(Number(inode)))?.[2] ?? "";
}

async function up(...flags: string[]): Promise<Launched & { readonly lines: readonly unknown[] }> {
  const cluster = launch("cluster", "--base-port", "0", ...flags);
  await expect.poll(() => cluster.stdout()).toContain('{"ready":true}');
  const lines = cluster.stdout().trimEnd().split("\n");
  return { ...cluster, lines: lines.map((line) => JSON.parse(line) as unknown) };
}

describe("a cluster", () => {
  const data = join(directory, "regions");
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await startCluster({ dataDir: data, controlPort: 0 });
  });
  afterAll(async () => {
    await cluster.stop();
    expect(processesNaming(directory)).toEqual([]);
  });

  const url = (region: string): string => cluster.regions.find((other) => other.region === region)?.url ?? "";
  const control = async (method: string, path: string, body?: string): Promise<Response> =>
    fetch(`${cluster.controlUrl}${path}`, { method, ...(body === undefined ? {} : { body }) });

  it("has one process and one gateway for each region", async () => {
    expect(cluster.regions.map(({ region }) => region)).toEqual(["wnam", "enam", "weur"]);
    expect(new Set(cluster.regions.map(({ pid }) => pid)).size).toBe(3);
    for (const { url: gateway } of cluster.regions) expect(await answers(gateway)).toBe(true);
  });

  it("keeps a region's data over a kill and a restart on the same port", async () => {
    const written = await fetch(`${url("enam")}/kv/kept`, { method: "PUT", body: "still here" });
    expect(written.ok).toBe(true);
    const before = cluster.regions[1];
    await cluster.kill("enam");
    expect(await answers(url("enam"))).toBe(false);
    expect(await answers(url("wnam"))).toBe(true);
    const after = await cluster.restart("enam");
    expect(after).toMatchObject({ url: before?.url, socketPath: before?.socketPath });
    expect(after.pid).not.toBe(before?.pid);
    expect(await (await fetch(`${url("enam")}/kv/kept`)).text()).toBe("still here");
  });

  it("survives a region killed from outside", async () => {
    process.kill(cluster.regions[2]?.pid ?? 0, "SIGKILL");
    await expect.poll(async () => answers(url("weur"))).toBe(false);
    const response = await control("POST", "/regions/weur/restart");
    expect(response.status).toBe(200);
    expect(await response.json()).toEqual({
      region: "weur",
      url: url("weur"),
      pid: cluster.regions[2]?.pid,
    });
    expect(await answers(url("weur"))).toBe(true);
  });

  it("kills over the control port", async () => {
    expect((await control("POST", "/regions/weur/kill")).status).toBe(200);
    expect(await answers(url("weur"))).toBe(false);
    await cluster.restart("weur");
  });

  it("changes one direction at a time, and heals all", async () => {
    const put = await control("PUT", "/links/wnam/enam", '{"cut":true,"delayMs":40}');
    expect(await put.json()).toEqual({ from: "wnam", to: "enam", cut: true, delayMs: 40 });
    const shown = (await (await control("GET", "/links")).json()) as { readonly links: readonly unknown[] };
    expect(shown.links).toHaveLength(6);
    expect(shown.links).toContainEqual({ from: "wnam", to: "enam", cut: true, delayMs: 40 });
    expect(shown.links).toContainEqual({ from: "enam", to: "wnam", cut: false, delayMs: 0 });
    await control("DELETE", "/links");
    const healed = (await (await control("GET", "/links")).json()) as { readonly links: readonly unknown[] };
    expect(healed.links).toContainEqual({ from: "wnam", to: "enam", cut: false, delayMs: 0 });
  });

  it.each([
    ["PUT", "/links/wnam/mars", '{"cut":true}', 404],
    ["PUT", "/links/wnam/wnam", '{"cut":true}', 404],
    ["PUT", "/links/wnam/enam", "{", 400],
    ["PUT", "/links/wnam/enam", "[]", 400],
    ["PUT", "/links/wnam/enam", "{}", 400],
    ["PUT", "/links/wnam/enam", '{"cut":1}', 400],
    ["PUT", "/links/wnam/enam", '{"delayMs":-1}', 400],
    ["PUT", "/links/wnam/enam", '{"cut":true,"colour":"red"}', 400],
    ["PUT", "/links/wnam/enam", " ".repeat(5_000), 413],
    ["POST", "/regions/mars/kill", undefined, 404],
    ["GET", "/nowhere", undefined, 404],
  ])("answers %s %s %s with a problem", async (method, path, body, status) => {
    const response = await control(method, path, body);
    expect(response.status).toBe(status);
    expect(response.headers.get("content-type")).toBe("application/problem+json");
    expect(await response.json()).toMatchObject({ status });
  });

  it("names the methods of a path", async () => {
    const response = await control("POST", "/links");
    expect(response.status).toBe(405);
    expect(response.headers.get("allow")).toBe("GET, DELETE");
  });
});

describe("the links of a cluster", () => {
  const rttMs = 150;
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await startCluster({
      dataDir: join(directory, "links"),
      rtt: { "wnam-enam": rttMs, "wnam-weur": rttMs },
    });
    // The first write initializes the namespace, which takes extra round trips.
    expect(await write("enam", "founded")).toBe(true);
  });
  afterAll(async () => cluster.stop());

  async function write(region: string, key: string): Promise<boolean> {
    const url = cluster.regions.find((other) => other.region === region)?.url ?? "";
    const response = await fetch(`${url}/kv/${key}`, { method: "PUT", body: "value" });
    await response.body?.cancel();
    return response.ok;
  }

  it("are the only way between regions: a remote write pays the round trip, a local one does not", async () => {
    const start = performance.now();
    expect(await write("wnam", "far")).toBe(true);
    expect(performance.now() - start).toBeGreaterThanOrEqual(rttMs - 2);
    // With any leader, enam and weur form a majority without delay.
    const times = [];
    for (const key of ["near-1", "near-2", "near-3", "near-4", "near-5"]) {
      const begin = performance.now();
      expect(await write("enam", key)).toBe(true);
      times.push(performance.now() - begin);
    }
    expect(Math.min(...times)).toBeLessThan(rttMs);
  });

  it("cut a region off: it refuses to write, the others go on, and healing brings it back", async () => {
    for (const other of ["enam", "weur"]) {
      cluster.link("wnam", other, { cut: true });
      cluster.link(other, "wnam", { cut: true });
    }
    expect(await write("wnam", "alone")).toBe(false);
    await expect.poll(async () => write("weur", "together")).toBe(true);
    cluster.heal();
    await expect.poll(async () => write("wnam", "back")).toBe(true);
  });
});

it("a cluster's stop runs the remaining steps after one has failed, and every call reports that failure", async () => {
  const cluster = await startCluster({ dataDir: join(directory, "failed-stop") });
  const sockets = dirname(cluster.regions[0]?.socketPath ?? "");
  const failure = new Error("the links do not close");
  const close = vi.spyOn(Network.prototype, "close").mockImplementation(function (this: Network) {
    close.mockRestore();
    this.close();
    throw failure;
  });
  onTestFinished(() => close.mockRestore());
  expect(existsSync(sockets)).toBe(true);

  const rejected = { status: "rejected", reason: failure };
  expect(await Promise.allSettled([cluster.stop(), cluster.stop()])).toEqual([rejected, rejected]);
  // The keeper removes this directory after it has released the lock on the data. That step follows the links.
  expect(existsSync(sockets)).toBe(false);
});

describe("npm run cluster", () => {
  it("prints a line for each region, then that it is ready, and ends on Ctrl-C leaving nothing", async () => {
    const cluster = await up();
    expect(cluster.lines).toEqual([
      { region: "wnam", url: expect.any(String) as unknown, pid: expect.any(Number) as unknown },
      { region: "enam", url: expect.any(String) as unknown, pid: expect.any(Number) as unknown },
      { region: "weur", url: expect.any(String) as unknown, pid: expect.any(Number) as unknown },
      { ready: true },
    ]);
    const [first] = cluster.lines as readonly { readonly url: string; readonly pid: number }[];
    // The first write needs all regions, which are connected here.
    expect((await fetch(`${first?.url}/kv/a`, { method: "PUT", body: "b" })).status).toBe(201);
    const storage = temporaryDirectoryOf(first?.pid ?? -1);
    expect(storage).toContain("synod-cluster-");
    expect(existsSync(storage)).toBe(true);
    cluster.process.kill("SIGINT");
    expect(await cluster.exit).toBe(0);
    expect(processesNaming(storage)).toEqual([]);
    expect(existsSync(storage)).toBe(false);
  });

  it("starts a region again whose process was killed from outside, and reports both", async () => {
    const cluster = await up();
    const [first] = cluster.lines as readonly { readonly region: string; readonly url: string; readonly pid: number }[];
    process.kill(first?.pid ?? 0, "SIGKILL");
    const reports = (): readonly unknown[] =>
      cluster
        .stdout()
        .trimEnd()
        .split("\n")
        .slice(4)
        .map((line) => JSON.parse(line) as unknown);
    await expect.poll(reports).toEqual([
      { region: first?.region, ended: "was ended by SIGKILL", startsAgainInMs: 500 },
      { region: first?.region, url: first?.url, pid: expect.any(Number) as unknown },
    ]);
    expect(await answers(first?.url ?? "")).toBe(true);
    cluster.process.kill("SIGINT");
    expect(await cluster.exit).toBe(0);
  });

  it("removes its regions and their sockets when it is killed, with any temporary directory", async () => {
    const data = join(directory, "killed");
    // Too long for the path of a socket, and no ASCII.
    vi.stubEnv("TMPDIR", join(directory, "für Vorläufiges".repeat(6)));
    mkdirSync(tmpdir());
    const cluster = await up("--data", data);
    expect(processesNaming(data).length).toBeGreaterThan(3);
    const socketPath = unixSocketOf(processesNaming(join(data, "wnam"))[0]?.pid ?? 0);
    expect(existsSync(socketPath)).toBe(true);
    cluster.process.kill("SIGKILL");
    await expect.poll(() => processesNaming(data)).toEqual([]);
    expect(existsSync(dirname(socketPath))).toBe(false);
  });

  it("refuses data made by npm start, and the other way round", async () => {
    const data = join(directory, "killed");
    const single = launch("start", "--port", "0", "--data", data);
    expect(await single.exit).toBe(1);
    expect(single.stderr()).toContain("was made by `npm run cluster`");
  });

  it("does not open data that has had a root token", async () => {
    const dataDir = join(directory, "protected");
    const environment = { SYNOD_TOKEN: "the-root-token-of-this-test" };
    // The token is noted before any region starts, so a start that fails is enough.
    await expect(startCluster({ dataDir, environment, entry: join(directory, "missing.ts") })).rejects.toThrow(
      "missing.ts",
    );
    await expect(startCluster({ dataDir })).rejects.toThrow("a root token has protected the data");
  });

  it("refuses other regions than the data has", async () => {
    const other = launch("cluster", "--data", join(directory, "killed"), "--regions", "oc,me,afr");
    expect(await other.exit).toBe(1);
    expect(other.stderr()).toContain("the regions wnam,enam,weur; it cannot be started with oc,me,afr");
  });

  it.each([
    ['{"wnam-mars":1}', '"wnam-mars" is no pair'],
    ['{"wnam-enam":-1}', '"wnam-enam" must be a number'],
    ['{"wnam-enam":"60"}', '"wnam-enam" must be a number'],
    ["[60]", "must hold an object"],
    ["wnam", "is not JSON"],
  ])("refuses the round trips %s", async (text, complaint) => {
    const file = join(directory, "rtt.json");
    writeFileSync(file, text);
    const cluster = launch("cluster", "--rtt", file);
    expect(await cluster.exit).toBe(2);
    expect(cluster.stderr()).toContain(complaint);
    expect(cluster.stdout()).toBe("");
  });

  it.each([
    [["--base-port", "65535"], "base port 65535 leaves no room"],
    [["--control-port", "x"], "--control-port must be a port"],
    [["--rtt", "nowhere.json"], "--rtt cannot be read"],
    [["--regions", "wnam"], "3 or 5 regions, not 1"],
  ])("refuses %j", async (flags, complaint) => {
    const cluster = launch("cluster", ...flags);
    expect(await cluster.exit).toBe(2);
    expect(cluster.stderr()).toContain(complaint);
  });
});

/** The directory the launcher made, as the runtime's command line names it. */
function temporaryDirectoryOf(pid: number): string {
  const runtime = processesNaming("workerd serve").find((process) => process.pid === pid);
  return /--directory-path=objects=(.*)\/wnam\/objects/.exec(runtime?.command ?? "")?.[1] ?? "";
}
