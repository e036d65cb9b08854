/** `synod import` reads what the real etcdctl prints. Skipped with a message if etcd is not installed. */
import { spawnSync } from "node:child_process";
import { expect, it, onTestFinished } from "vitest";
import { commandFixture } from "../e2e/command/fixture.ts";
import { startEtcd } from "./etcd/servers.ts";
import { hasProgram } from "../support/missing.ts";

const installed = hasProgram("etcd", "etcd-server") && hasProgram("etcdctl", "etcd-client");
const { run, client } = commandFixture();

it.skipIf(!installed)("imports the output of etcdctl get, also in pages", async () => {
  const etcd = await startEtcd();
  onTestFinished(async () => etcd.stop());
  const etcdctl = (args: readonly string[], input: string | Uint8Array = ""): string =>
    spawnSync("etcdctl", ["--endpoints", etcd.url, ...args], { input, encoding: "utf8" }).stdout;
  const lease = etcdctl(["lease", "grant", "600"]).split(" ")[1] ?? "";
  etcdctl(["put", "app/é"], Uint8Array.of(0xff, 0, 0x0a));
  etcdctl(["put", "app/empty", ""]);
  etcdctl(["put", "app/leased", "1", "--lease", lease]);

  const page = etcdctl(["get", "--prefix", "app/", "-w", "json", "--limit", "1"]);
  expect(await run(["import"], { input: page })).toEqual({
    code: 1,
    stdout: "",
    stderr: "synod: etcd has left keys out of this file: export it without --limit. Nothing was imported\n",
  });
  const rest = etcdctl(["get", "--from-key", "app/empty", "-w", "json"]);
  expect(await run(["import"], { input: page + rest })).toEqual({
    code: 0,
    stdout: "2 created, 0 overwritten, 0 unchanged, 0 skipped; left out 1 key with a lease (see --leased)\n",
    stderr: "",
  });
  const { entries } = await client().list("");
  expect(entries.map(({ key, bytes }) => [key, [...bytes]])).toEqual([
    ["app/empty", []],
    ["app/é", [0xff, 0, 0x0a]],
  ]);
});
