/** Runs the main commands of Debian's `etcdctl` through `synod etcd`, and checks the manual's table. The slow file runs the others. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { startBridge } from "../support/etcd-bridge.ts";
import { servedSynod } from "../support/served.ts";
import { compareWithEtcd, help, installed, isInGate } from "./etcd/etcdctl-fixture.ts";
import { Etcdctl, local, supported, unsupported } from "./etcd/etcdctl.ts";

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
  const { onBridge, undo } = compareWithEtcd(isInGate);

  it("has no command without a test", () => {
    const [, listed = ""] = /COMMANDS:\n([^]*?)\n\n/.exec(help.stdout) ?? [];
    const commands = listed.split("\n").map((line) => line.split("\t")[1]);
    expect([supported, unsupported, local].flatMap(Object.keys).toSorted()).toEqual(commands);
  });

  it("gets a version from the bridge with which Kubernetes asks for progress", async () => {
    expect(await onBridge().ctl.says("endpoint status")).toContain(", 3.5.13, ");
  });

  it("logs in with an API token as the password, on a Unix socket", async () => {
    const token = crypto.randomUUID();
    const synod = await servedSynod({ environment: { SYNOD_TOKEN: token } });
    undo.push(synod.stop);
    const bridge = await startBridge(synod.url, ["--listen", `unix:${join(onBridge().directory, "socket")}`]);
    undo.push(bridge.stop);
    const ctl = new Etcdctl(bridge.url);
    expect(await ctl.says(`--user me:${token} put key value`)).toBe("OK\n");
    expect(await ctl.says(`--user me:${token} lock mutex echo held`)).toBe("held\n");
    await expect(ctl.says("get key")).rejects.toThrow("user name is empty");
    await expect(ctl.says("--user me:wrong get key")).rejects.toThrow("authentication failed");
  });
});
