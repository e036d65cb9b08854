/** Runs a user's test with `synod/testing`, in any runtime and without a shell. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../../scripts/package/new-project.ts";

/** The second Synod is never stopped, and must not keep the process alive. */
const program = `
  import { startSynod } from "synod/testing";
  const { synod, stop } = await startSynod();
  console.log((await synod.decide("winner", "ada")).value);
  await stop();
  await startSynod();
`;

interface Run {
  /** A command that evaluates the module in its next argument. */
  readonly evaluate: readonly string[];
  /** Where the package `synod` is found. */
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly scratch: string;
}

export async function checkTestKit({ evaluate: [file = "", ...args], cwd, env, scratch }: Run): Promise<void> {
  const temporary = mkdtempSync(join(scratch, "kit-"));
  const { status, stdout, stderr } = spawnSync(file, [...args, program], {
    cwd,
    env: { ...env, TMPDIR: temporary, TEMP: temporary },
    encoding: "utf8",
    timeout: 300_000,
  });
  assert.deepEqual({ status, stdout, stderr }, { status: 0, stdout: "ada\n", stderr: "" });
  await until("the removal of the data", async () => !readdirSync(temporary).some((name) => name.startsWith("synod-")));
  console.log("startSynod() works, and leaves no data behind");
}
