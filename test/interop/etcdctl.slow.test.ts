/** Runs the commands of Debian's `etcdctl` that the gate leaves out, and the manual's guide. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { expectSessions, saveProgram } from "../e2e/support/guide-sessions.ts";
import { startBridge } from "../support/etcd-bridge.ts";
import { servedSynod } from "../support/served.ts";
import { compareWithEtcd, installed, isInGate } from "./etcd/etcdctl-fixture.ts";
import { Etcdctl, local, unsupported } from "./etcd/etcdctl.ts";

describe.skipIf(!installed)("etcdctl", () => {
  const { onBridge, undo } = compareWithEtcd((command) => !isInGate(command));

  it("prints what the guide shows", async () => {
    const page = "docs/reference/etcd.md";
    const synod = await servedSynod();
    undo.push(synod.stop);
    const bridge = await startBridge(synod.url);
    undo.push(bridge.stop);
    const cwd = onBridge().directory;
    const etcd3 = JSON.stringify(join(import.meta.dirname, "../../node_modules/etcd3/lib/index.js"));
    saveProgram(page, "settings.ts", cwd, { '"etcd3"': etcd3, "127.0.0.1:2379": bridge.endpoint });
    const SYNOD = `${process.execPath} ${join(import.meta.dirname, "../../src/cli/main.ts")}`;
    const env = { PATH: process.env["PATH"], SYNOD, SYNOD_URL: synod.url, ETCDCTL_ENDPOINTS: bridge.url };
    const bash = async (script: string): Promise<string> =>
      (await promisify(execFile)("bash", ["-c", script], { cwd, env })).stdout;
    await expectSessions(expect, page, "console etcd", bash);
  });

  it.each(Object.entries(unsupported))("%s fails, and says why", async (command, use) => {
    const [args, error] = use(onBridge());
    const { code, stdout, stderr } = await onBridge().ctl.attempt(`${command} ${args}`.trim(), "password\n");
    expect(stdout + stderr).toMatch(error);
    expect(code).toBeGreaterThan(0);
  });

  it.each(Object.entries(local))("%s needs no server", async (command, use) => {
    const [args, said] = use(onBridge().directory);
    const nowhere = new Etcdctl(`unix://${join(onBridge().directory, "no-socket")}`);
    expect(await nowhere.says(`${command} ${args}`.trim())).toContain(said);
  });
});
