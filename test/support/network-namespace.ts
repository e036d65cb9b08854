/** Runs a file of tests in a network namespace that has only loopback. Needs Linux with user namespaces. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";

const flags = [
  ["--net", "--pid", "--kill-child", "--mount-proc"],
  // As root, the daemons would change to users that the namespace lacks. Resolvers still need port 53.
  ["--map-user=1000", "--map-group=1000", "--keep-caps"],
].flat();

/** All processes of the namespace end with the file's own. @returns its exit code. */
export function runWithoutNetwork(file: string, args: readonly string[] = [], env = process.env): number {
  const node = [process.execPath, ...process.execArgv, file, ...args];
  // Only root has `ip` on the PATH.
  const command = ["sh", "-c", 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "sh", ...node];
  return spawnSync("unshare", [...flags, ...command], { stdio: "inherit", env }).status ?? 1;
}

export function assertNoNetwork(): void {
  assert.deepEqual(Object.keys(networkInterfaces()), ["lo"], "this file may run only where there is no network");
}
