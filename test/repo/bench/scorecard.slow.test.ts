/** Runs `npm run bench -- scorecard` with one scenario, against the real last release. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, expect, it } from "vitest";
import { checkoutOf, isMissingRelease } from "../../releases/recorded/checkout.ts";
import { lastRelease } from "../../releases/recorded/versions.ts";

const main = resolve(import.meta.dirname, "../../../bench/main.ts");
const scenario = "steady, 16 writers beside the leader";

beforeEach(async ({ skip }) => {
  await checkoutOf(lastRelease).catch((error: unknown) => {
    if (isMissingRelease(error)) skip(error.message);
    throw error;
  });
});

async function scorecard(flags: readonly string[], nodeOptions = ""): Promise<{ code: unknown; output: string }> {
  const child = spawn(process.execPath, [main, "scorecard", "--only", scenario, ...flags], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, NODE_OPTIONS: nodeOptions },
  });
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { code: child.exitCode, output: output + errors };
}

it("passes although the working tree has other seeds than the release", { timeout: 300_000 }, async () => {
  const { code, output } = await scorecard(["--unpaired"]);
  expect(output).toMatch(/None of \d+ figures in 1 scenarios is clearly worse/);
  expect(code).toBe(0);
});

it("fails if requests no longer share calls", { timeout: 300_000 }, async () => {
  const { code, output } = await scorecard([], `--import=${import.meta.resolve("./unshared-calls.ts")}`);
  expect(output).toContain(`"calls for each" of "${scenario}" is clearly worse`);
  expect(code).toBe(1);
});
