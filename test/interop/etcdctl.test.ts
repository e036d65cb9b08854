/** Runs every command of Debian's `etcdctl` through `synod etcd`, and checks the manual's guide and table. */
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { expectSessions, saveProgram } from "../e2e/support/guide-sessions.ts";
import { startBridge } from "../support/etcd-bridge.ts";
import { servedSynod } from "../support/served.ts";
import { Etcdctl, local, supported, unsupported, type Setting } from "./etcd/etcdctl.ts";
import { etcdVersion, startEtcd } from "./etcd/servers.ts";
import { endPrograms } from "./services/programs.ts";
import { isInstalled } from "../support/missing.ts";

const help = spawnSync("etcdctl", ["--help"], { encoding: "utf8" });
const installed = isInstalled(help.status === 0 && etcdVersion() !== null, "etcd-client etcd-server");

/** The commands in the rows of the manual's table, by the row's second cell. */
function documented(verdict: string): readonly string[] {
  const page = readFileSync(join(import.meta.dirname, "../../docs/reference/etcd.md"), "utf8");
  const [, section = ""] = /^#+ etcdctl\n([^]*?)^#/m.exec(page) ?? [];
  return [...section.matchAll(/^\| (`.*?) \| (.*?) \|/gm)]
    .filter(([, , stated]) => stated === verdict)
    .flatMap(([, commands = ""]) => commands.replaceAll("`", "").split(", "))
    .toSorted();
}

it("the manual says of each tested command of etcdctl whether it is supported", () => {
  expect(documented("yes")).toEqual(Object.keys(supported).toSorted());
  expect(documented("no")).toEqual(Object.keys(unsupported).toSorted());
  expect(documented("needs no server")).toEqual(Object.keys(local).toSorted());
});

describe.skipIf(!installed)("etcdctl", () => {
  const undo: (() => unknown)[] = [];
  let onEtcd: Setting;
  let onBridge: Setting;

  beforeAll(async () => {
    const directory = mkdtempSync(join(tmpdir(), "synod-etcdctl-"));
    undo.push(() => rmSync(directory, { recursive: true }));
    const etcd = await startEtcd();
    undo.push(etcd.stop);
    const synod = await servedSynod();
    undo.push(synod.stop);
    const bridge = await startBridge(synod.url);
    undo.push(bridge.stop, endPrograms);
    const other = new Etcdctl(etcd.url);
    await other.says(`snapshot save ${join(directory, "snapshot")}`);
    await other.says(`snapshot restore ${join(directory, "snapshot")} --data-dir ${join(directory, "member")}`);
    onEtcd = { ctl: other, other, directory };
    onBridge = { ...onEtcd, ctl: new Etcdctl(bridge.url) };
  });

  afterAll(async () => {
    for (const step of undo.toReversed()) await step();
  });

  it("has no command without a test", () => {
    const [, listed = ""] = /COMMANDS:\n([^]*?)\n\n/.exec(help.stdout) ?? [];
    const commands = listed.split("\n").map((line) => line.split("\t")[1]);
    expect([supported, unsupported, local].flatMap(Object.keys).toSorted()).toEqual(commands);
  });

  it.each(Object.entries(supported))("%s works as with etcd", async (_, use) => {
    expect(await use(onBridge)).toEqual(await use(onEtcd));
  });

  it("prints what the guide shows", async () => {
    const page = "docs/reference/etcd.md";
    const synod = await servedSynod();
    undo.push(synod.stop);
    const bridge = await startBridge(synod.url);
    undo.push(bridge.stop);
    const cwd = onBridge.directory;
    const etcd3 = JSON.stringify(join(import.meta.dirname, "../../node_modules/etcd3/lib/index.js"));
    saveProgram(page, "settings.ts", cwd, { '"etcd3"': etcd3, "127.0.0.1:2379": bridge.endpoint });
    const SYNOD = `${process.execPath} ${join(import.meta.dirname, "../../src/cli/main.ts")}`;
    const env = { PATH: process.env["PATH"], SYNOD, SYNOD_URL: synod.url, ETCDCTL_ENDPOINTS: bridge.url };
    const bash = async (script: string): Promise<string> =>
      (await promisify(execFile)("bash", ["-c", script], { cwd, env })).stdout;
    await expectSessions(expect, page, "console etcd", bash);
  });

  it("gets a version from the bridge with which Kubernetes asks for progress", async () => {
    expect(await onBridge.ctl.says("endpoint status")).toContain(", 3.5.13, ");
  });

  it("logs in with an API token as the password, on a Unix socket", async () => {
    const token = crypto.randomUUID();
    const synod = await servedSynod({ environment: { SYNOD_TOKEN: token } });
    undo.push(synod.stop);
    const bridge = await startBridge(synod.url, ["--listen", `unix:${join(onBridge.directory, "socket")}`]);
    undo.push(bridge.stop);
    const ctl = new Etcdctl(bridge.url);
    expect(await ctl.says(`--user me:${token} put key value`)).toBe("OK\n");
    expect(await ctl.says(`--user me:${token} lock mutex echo held`)).toBe("held\n");
    await expect(ctl.says("get key")).rejects.toThrow("user name is empty");
    await expect(ctl.says("--user me:wrong get key")).rejects.toThrow("authentication failed");
  });

  it.each(Object.entries(unsupported))("%s fails, and says why", async (command, use) => {
    const [args, error] = use(onBridge);
    const { code, stdout, stderr } = await onBridge.ctl.attempt(`${command} ${args}`.trim(), "password\n");
    expect(stdout + stderr).toMatch(error);
    expect(code).toBeGreaterThan(0);
  });

  it.each(Object.entries(local))("%s needs no server", async (command, use) => {
    const [args, said] = use(onBridge.directory);
    const nowhere = new Etcdctl(`unix://${join(onBridge.directory, "no-socket")}`);
    expect(await nowhere.says(`${command} ${args}`.trim())).toContain(said);
  });
});
