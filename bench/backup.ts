/**
 * `npm run bench -- backup`: `synod backup` and `synod restore` next to `etcdctl snapshot save` and `restore`, with the same keys.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { bundleCommand } from "../scripts/package/bundles.ts";
import { startCluster } from "../src/launcher/cluster.ts";
import { leaveDeveloperSettings } from "../test/support/developer-settings.ts";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { treesOf } from "../test/support/measuring/usage.ts";
import { runBenchmark, whole } from "./run.ts";
import { base64, installedEtcd } from "./servers/etcd.ts";

const keyOf = (n: number): string => `key/${String(n).padStart(8, "0")}`;
const valueOf = (n: number): string => createHash("sha256").update(String(n)).digest("hex");
const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(0)} MiB`;

async function post(url: string, body: object): Promise<Readonly<Record<string, unknown>>> {
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(url, init);
    if (response.ok) return (await response.json()) as Readonly<Record<string, unknown>>;
    const problem = await response.text();
    if (response.status !== 503 || attempt === 5) throw new Error(`${url}: ${problem}`);
  }
}

/** Both systems get the same transactions through etcd's API. */
async function fill(url: string, keys: number): Promise<void> {
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < keys) {
      const numbers = Array.from({ length: Math.min(128, keys - next) }, () => (next += 1) - 1);
      const success = numbers.map((n) => ({ request_put: { key: base64(keyOf(n)), value: base64(valueOf(n)) } }));
      await post(`${url}/v3/kv/txn`, { success });
    }
  };
  await Promise.all(Array.from({ length: 4 }, writer));
}

async function expectAllKeys(url: string, keys: number): Promise<void> {
  const { count } = await post(`${url}/v3/kv/range`, {
    key: base64("key/"),
    range_end: base64("key0"),
    count_only: true,
  });
  if (Number(count) !== keys) throw new Error(`${url} has ${String(count)} keys`);
}

const sizeOf = (path: string): number =>
  statSync(path).isDirectory()
    ? readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name)), 0)
    : statSync(path).size;

/** @param servers their process ids. @param result the path whose size is reported. */
async function measure(
  resources: Resources,
  name: string,
  program: readonly string[],
  servers: readonly number[],
  result: string | null,
) {
  const [file = "", ...args] = program;
  const before = treesOf(servers);
  const start = performance.now();
  const child = resources.spawn(file, args, ["ignore", "ignore", file === "etcdctl" ? "ignore" : "inherit"], "SIGKILL");
  const own = { cpuMs: 0, residentKiB: 0 };
  let grownKiB = 0;
  const sampling = setInterval(() => {
    for (const { pid, cpuMs, residentKiB } of treesOf([child.pid ?? 0, ...servers])) {
      const earlier = before.find((one) => one.pid === pid);
      if (earlier !== undefined) grownKiB = Math.max(grownKiB, residentKiB - earlier.residentKiB);
      else if (pid === child.pid) [own.cpuMs, own.residentKiB] = [cpuMs, Math.max(own.residentKiB, residentKiB)];
    }
  }, 100);
  const [code] = (await once(child, "close")) as [number | null];
  const seconds = (performance.now() - start) / 1000;
  clearInterval(sampling);
  if (code !== 0) throw new Error(`${name} ended with ${code}`);
  const cpuOf = (all: typeof before): number => all.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const cpuSeconds = (own.cpuMs + cpuOf(treesOf(servers)) - cpuOf(before)) / 1000;
  const memory = [mib(own.residentKiB * 1024), servers.length === 0 ? "" : mib(grownKiB * 1024)];
  return [
    `\`${name}\``,
    `${seconds.toFixed(1)} s`,
    `${cpuSeconds.toFixed(1)} s`,
    ...memory,
    result === null ? "" : mib(sizeOf(result)),
  ];
}

async function measureSynod(resources: Resources, keys: number): Promise<string[][]> {
  const command = join(resources.directory, "synod.mjs");
  await bundleCommand(command);
  const cluster = await startCluster({ dataDir: resources.subdirectory("synod"), links: false });
  resources.add(cluster.stop);
  const [url, servers] = [cluster.regions[0]?.url ?? "", cluster.regions.map(({ pid }) => pid)];
  await fill(url, keys);
  const directory = join(resources.directory, "backups");
  const synod = (...args: readonly string[]) => [process.execPath, command, ...args, "--url", url];
  const rows = [
    await measure(resources, "synod backup", synod("backup", directory, "--namespace", "default"), servers, directory),
    await measure(resources, "synod backup verify", synod("backup", "verify", directory), [], null),
    await measure(resources, "synod restore", synod("restore", directory, "--namespace", "copy"), servers, null),
  ];
  for (const region of cluster.regions) await expectAllKeys(`${region.url}/ns/copy`, keys);
  await cluster.stop();
  return rows;
}

async function measureEtcd(resources: Resources, keys: number): Promise<string[][]> {
  const { gateways, roots } = await startEtcdMembers(resources);
  const [url = ""] = gateways;
  await fill(url, keys);
  await expectAllKeys(url, keys);
  const [file, data] = [join(resources.directory, "etcd.db"), join(resources.directory, "etcd-restored")];
  const servers = roots.map(({ pid }) => pid);
  return [
    await measure(
      resources,
      "etcdctl snapshot save",
      ["etcdctl", `--endpoints=${url}`, "snapshot", "save", file],
      servers,
      file,
    ),
    await measure(
      resources,
      "etcdctl snapshot restore",
      ["etcdctl", "snapshot", "restore", file, `--data-dir=${data}`],
      [],
      null,
    ),
  ];
}

leaveDeveloperSettings();
await runBenchmark({
  name: "backup",
  method: `Keys of 12 bytes with 64 hexadecimal digits, and three processes of each system. Needs Linux, etcd and etcdctl.
Processor time includes the servers. Memory is resident, and sampled every 100 ms.`,
  flags: { keys: "how many keys are stored (1000000)" },
  async measure({ resources, isQuick, integer }) {
    const [keys, programs] = [integer("keys", isQuick ? 20_000 : 1_000_000), [installedEtcd()]];
    const head = [
      `With ${whole(keys)} keys`,
      "Time",
      "Processor time",
      "Memory of the command",
      "Growth of one server's memory",
      "Size",
    ];
    const rows = [...(await measureSynod(resources, keys)), ...(await measureEtcd(resources, keys))];
    return { tables: { backup: [head, ...rows] }, programs };
  },
});
