/** A launcher outlives its log: standard output and standard error may be closed, never read, or on a full disk. */
import { spawn, spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { findPort } from "../../src/launcher/ports.ts";
import { endLaunched, launch, processesNaming } from "../support/processes/launched.ts";
import { isInstalled } from "../support/missing.ts";

const root = resolve(import.meta.dirname, "../..");
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "synod-output-"));
});
afterEach(async () => {
  endLaunched();
  await expect.poll(() => processesNaming(directory)).toEqual([]);
  rmSync(directory, { recursive: true, force: true });
});

it("goes on when the readers of its output have ended", async () => {
  const port = await findPort();
  const synod = launch("start", "--port", String(port), "--data", join(directory, "data"));
  synod.process.stdout?.destroy();
  synod.process.stderr?.destroy();
  const answers = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${port}/`)).ok;
  await expect.poll(async () => answers().catch(() => false)).toBe(true);
  // The launcher prints its greeting when the gateway answers, even after a signal to stop.
  synod.process.kill("SIGINT");
  expect(await synod.exit).toBe(0);
});

/** A program that logs more than the buffers hold, then writes a file to show that it is alive, and exits. */
function writeChatter(): string {
  const program = join(directory, "chatter.ts");
  const text = `
    import { writeFileSync } from "node:fs";
    import { endSoon, log } from ${JSON.stringify(join(root, "src/program/output.ts"))};
    for (let line = 0; line < 4000; line += 1) log("x".repeat(1000));
    setTimeout(() => {
      writeFileSync(${JSON.stringify(join(directory, "alive"))}, String(process.stderr.writableLength));
      endSoon();
    }, 10);
  `;
  writeFileSync(program, text);
  return program;
}

/** Runs the command without reading its output. */
async function expectToEnd(program: string, [file = "", ...args]: readonly string[]): Promise<void> {
  const child = spawn(file, args, { stdio: ["ignore", "pipe", "pipe"] });
  try {
    const waiting = (): number => Number(readFileSync(join(directory, "alive"), "utf8"));
    await expect.poll(waiting).toBeLessThan(100_000);
    await expect.poll(() => processesNaming(program).filter(({ pid }) => pid !== child.pid)).toEqual([]);
  } finally {
    child.kill("SIGKILL");
  }
}

const run = (program: string): readonly string[] => [process.execPath, program];

it("neither waits nor grows when its pipe is not read, and ends", async () => {
  const program = writeChatter();
  await expectToEnd(program, run(program));
});

const hasScript = isInstalled(spawnSync("script", ["--version"]).status === 0, "bsdutils");

it.skipIf(!hasScript)("neither waits nor grows when its terminal is stopped, and ends", async () => {
  const program = writeChatter();
  await expectToEnd(program, ["script", "-qec", run(program).join(" "), "/dev/null"]);
});

it("[G57] resumes its log when the file can grow again, and counts the lost lines", () => {
  const [program, file] = [join(directory, "logger.ts"), join(directory, "log")];
  const text = `
    import { truncateSync } from "node:fs";
    import { setImmediate } from "node:timers/promises";
    import { log } from ${JSON.stringify(join(root, "src/program/output.ts"))};
    for (const line of ["x".repeat(5000), "lost", "lost too"]) await setImmediate(log(line));
    truncateSync(${JSON.stringify(file)}, 3);
    for (const line of ["first", "second"]) await setImmediate(log(line));
  `;
  writeFileSync(program, text);

  // Beyond the limit of its size, a file refuses writes as on a full disk. The first line is cut short.
  const descriptor = openSync(file, "a");
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: "1" };
  const { status } = spawnSync("sh", ["-c", 'ulimit -f 1; exec "$@"', "sh", ...run(program)], {
    stdio: ["ignore", "ignore", descriptor],
    env,
  });
  closeSync(descriptor);
  const notice = "synod: 2 log lines were lost, because the output could not be written";
  expect([status, readFileSync(file, "utf8")]).toEqual([0, `xxx\n${notice}\nfirst\nsecond\n`]);
});
