/** A real etcd and a bridge to Synod, for the tests of Debian's `etcdctl`. */
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startBridge } from "../../support/etcd-bridge.ts";
import { isInstalled } from "../../support/missing.ts";
import { servedSynod } from "../../support/served.ts";
import { endPrograms } from "../services/programs.ts";
import { Etcdctl, supported, type Setting } from "./etcdctl.ts";
import { etcdVersion, startEtcd } from "./servers.ts";

export const help: SpawnSyncReturns<string> = spawnSync("etcdctl", ["--help"], { encoding: "utf8" });
export const installed: boolean = isInstalled(help.status === 0 && etcdVersion() !== null, "etcd-client etcd-server");

/** The commands that write, read, delete and watch keys. */
export const isInGate = (command: string): boolean =>
  ["put", "get", "del", "txn", "watch", "lease revoke"].includes(command);

interface Servers {
  readonly onBridge: () => Setting;
  /** These steps run after the last test, in reverse order. */
  readonly undo: (() => unknown)[];
}

/** Starts both servers, and declares a test for each chosen command that the bridge supports. */
export function compareWithEtcd(isChosen: (command: string) => boolean): Servers {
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

  it.each(Object.entries(supported).filter(([command]) => isChosen(command)))(
    "%s works as with etcd",
    async (_, use) => {
      expect(await use(onBridge)).toEqual(await use(onEtcd));
    },
  );

  return { onBridge: () => onBridge, undo };
}
