/** An object's restart fails a script. `e2e/runtime-warnings.slow.test.ts` shows that with a real server. */
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { isHarmless } from "../../support/runtime-warnings/harmless.ts";

const root = resolve(import.meta.dirname, "../../..");
const lineOf = (message: string): string => JSON.stringify({ message });

it.each([
  ["a replica's restart", 1, lineOf("replica stops")],
  ["a Checker's restart", 1, lineOf("checker starts again")],
  ["a restart under Miniflare", 1, JSON.stringify({ level: "error", message: lineOf("acceptor stops") })],
  ["another line", 0, lineOf("a call has failed")],
])("a script whose child prints %s exits with %d", (_, expected, line) => {
  const script = `import "./test/support/runtime-warnings/fail-process.ts";
    import { execFile } from "node:child_process";
    execFile("echo", [process.argv[1]]);`;
  // This test's own check does not see the output of `spawnSync`.
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", script, line], {
    cwd: root,
  });
  expect([status, stderr.includes(line)]).toEqual([expected, expected === 1]);
});

it.each([
  ["test/e2e/faults/stopped-replicas.test.ts", true],
  ["C:\\synod.git\\test\\stopped-replicas.slow.test.ts", true],
  ["test/e2e/strict/faults.test.ts", true],
  ["test/e2e/doctor/faults.test.ts", false],
  ["stopped-replicas/test/e2e/api.test.ts", false],
])("takes a restart in %s for provoked: %s", (source, expected) => {
  expect(isHarmless(JSON.stringify({ message: "replica stops" }), source)).toBe(expected);
});
