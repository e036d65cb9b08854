/** The parts of `npm run suite -- kubernetes` that need no Kubernetes. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { isOutside } from "./kubernetes/sockets.ts";

it("names the missing programs, and says how to get them", () => {
  const main = join(import.meta.dirname, "kubernetes/main.ts");
  const env = { ...process.env, PATH: import.meta.dirname };
  const { status, stderr } = spawnSync(process.execPath, [main], { env, encoding: "utf8" });
  expect(stderr).toContain("Not on the PATH: kube-apiserver, kube-controller-manager, kube-scheduler, openssl.");
  expect(stderr).toContain("-c conda-forge kubernetes-server=");
  expect(status).toBe(1);
});

const [any4, any6] = ["0".repeat(8), "0".repeat(32)];

it.each([
  ["listens on 127.0.0.1", "0100007F:192B", `${any4}:0000`, false],
  ["listens on ::1", `${"0".repeat(24)}01000000:192B`, `${any6}:0000`, false],
  [
    "connects ::ffff:127.0.0.1",
    `${"0".repeat(16)}FFFF00000100007F:192B`,
    `${"0".repeat(16)}FFFF00000100007F:8000`,
    false,
  ],
  ["listens on 0.0.0.0", `${any4}:192B`, `${any4}:0000`, true],
  ["listens on ::", `${any6}:192B`, `${any6}:0000`, true],
  ["listens on 192.0.2.127", "7F0200C0:192B", `${any4}:0000`, true],
  ["connects to 192.0.2.1", "0100007F:8000", "010200C0:0035", true],
])("judges whether a socket that %s is outside of loopback", (_, local, remote, expected) => {
  expect(isOutside(local, remote)).toBe(expected);
});
