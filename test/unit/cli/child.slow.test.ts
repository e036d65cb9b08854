/** Running a program: which processes belong to it, when they are ended, and why it cannot start. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { runChild, type ChildOptions } from "../../../src/program/processes/child.ts";
import { fromPs } from "../../../src/program/processes/table.ts";
import { isRunning } from "../../support/running.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-child-"));
afterAll(() => rmSync(directory, { recursive: true }));

function start(script: string, options: Partial<ChildOptions> = {}) {
  const printed = { stdout: "", stderr: "" };
  const onOutput: ChildOptions["onOutput"] = (stream, bytes) => (printed[stream] += String(bytes));
  const defaults = { env: process.env, input: "", onOutput, abortGraceMs: 20, leftoverGraceMs: 20 };
  return { printed, ended: runChild(["sh", "-c", script], { ...defaults, ...options }) };
}

/** Prints its id when it ignores SIGTERM. */
const stubborn = `sh -c 'trap "" TERM; echo $$; exec sleep 1000'`;

describe.runIf(process.platform === "linux")("the processes of a program", () => {
  it.each([
    ["an orphan", "(sleep 1000 & echo $!)"],
    ["an orphan that ignores SIGTERM", "trap '' TERM; (sleep 1000 & echo $!)"],
    ["an orphan that writes to a file", "sleep 1000 >/dev/null 2>&1 & echo $!"],
    ["an orphan without an environment", "(env -i sleep 1000 & echo $!)"],
    ["a stopped orphan", "sleep 1000 & kill -STOP $!; echo $!"],
  ])("include %s", async (_, script) => {
    const { printed, ended } = start(`${script}; exit 3`);
    expect(await ended).toEqual({ code: 3, endedBy: null, isOverdue: false });
    expect(isRunning(Number.parseInt(printed.stdout, 10))).toBe(false);
    expect(printed.stdout).toMatch(/^\d+\n$/);
  });

  /** Each goes on when its daemon has detached. */
  const ready = `while [ ! -s "$PID" ]; do sleep 0.01; done; cat "$PID"`;
  const daemon = `sh -c 'sleep 1000 & echo $! >"$PID"; wait'`;
  const nodeDaemon = `"$NODE" -e 'fs.writeFileSync(process.env.PID, process.pid + "\\n"); setTimeout(() => {}, 1e6)'`;
  const parent = `"$NODE" -e 'fs.writeFileSync(process.env.PID, child_process.spawn("sleep", ["1000"]).pid + "\\n")'`;
  const daemons = [
    ["setsid", `setsid ${daemon} >/dev/null 2>&1 & ${ready}`],
    ["nohup", `nohup ${daemon} >/dev/null 2>&1 & ${ready}`],
    ["nohup and Node, which resets its signals", `nohup ${nodeDaemon} >/dev/null 2>&1 & ${ready}`],
    ["nohup of their parent", `nohup ${parent} >/dev/null 2>&1 & ${ready}`],
  ];
  const envOf = (): NodeJS.ProcessEnv => {
    rmSync(join(directory, "pid"), { force: true });
    return { ...process.env, PID: join(directory, "pid"), NODE: process.execPath };
  };

  it.each(daemons)("live on after %s if the program ends by itself, and the others are named", async (_, script) => {
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => stderr.mockRestore());
    const { printed, ended } = start(`sleep 1000 & echo $!; ${script}`, { env: envOf() });
    await ended;
    const [leftover = 0, pid = 0] = printed.stdout.trim().split("\n").map(Number);
    expect([leftover, pid].map(isRunning)).toEqual([false, true]);
    process.kill(pid, "SIGKILL");
    expect(String(stderr.mock.calls)).toMatch(new RegExp(`left running: \\w+ \\(${leftover}\\)\\. To keep a daemon`));
  });

  it.each(daemons)("are ended despite %s after a loss, or if a signal ends the program", async (_, script) => {
    const abort = new AbortController();
    const lost = start(`trap 'exit 0' TERM; ${script}; wait`, { env: envOf(), signal: abort.signal });
    await expect.poll(() => lost.printed.stdout).toMatch(/\n/);
    abort.abort();
    await lost.ended;
    const killed = start(`${script}; kill -KILL $$`, { env: envOf() });
    await killed.ended;
    expect([lost, killed].map(({ printed }) => isRunning(Number(printed.stdout)))).toEqual([false, false]);
  });

  it("include a child with neither session nor environment, also after its parent has ended", async () => {
    const abort = new AbortController();
    const { printed, ended } = start(`env -i setsid ${stubborn} & wait`, { signal: abort.signal });
    await expect.poll(() => printed.stdout).toMatch(/\n/);
    abort.abort();
    expect(await ended).toEqual({ code: 143, endedBy: "SIGTERM", isOverdue: false });
    expect(isRunning(Number(printed.stdout))).toBe(false);
  });

  it("do not include those of another program, or one that has left on purpose", async () => {
    const abort = new AbortController();
    // The process that leaves keeps the output open.
    const leaving = start(`echo $(env -u SYNOD_PROCESS_TREE setsid sh -c 'echo $$; exec sleep 1000 >&2' &)`);
    const other = start("setsid sleep 1000 & echo $!; wait", { signal: abort.signal });
    await leaving.ended;
    await expect.poll(() => other.printed.stdout).toMatch(/\n/);
    const [left = 0, unrelated = 0] = [leaving, other].map(({ printed }) => Number(printed.stdout));
    expect([left, unrelated].map(isRunning)).toEqual([true, true]);
    process.kill(left, "SIGKILL");
    abort.abort();
    await other.ended;
  });

  it("keep the marks of surrounding programs", async () => {
    const { printed, ended } = start("echo $SYNOD_PROCESS_TREE", { env: { SYNOD_PROCESS_TREE: "outer" } });
    await ended;
    expect(printed.stdout).toMatch(/^outer \S+\n$/);
  });
});

it("sends SIGTERM once, and lets a process clean up after its parent has ended", async () => {
  const abort = new AbortController();
  const child = `trap 'echo term; n=1' TERM; echo up; until [ "$n" ]; do sleep 0.01; done; sleep 1.2; echo clean`;
  const options = { signal: abort.signal, abortGraceMs: 1e9, leftoverGraceMs: 1e9 };
  const { printed, ended } = start(`(${child}) & wait`, options);
  await expect.poll(() => printed.stdout).toBe("up\n");
  abort.abort();
  await ended;
  expect(printed.stdout).toBe("up\nterm\nclean\n");
});

it("lets a remaining process finish its output", async () => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const { printed, ended } = start("(sleep 0.2; echo late; echo later >&2) &");
  await ended;
  expect(printed).toEqual({ stdout: "late\n", stderr: "later\n" });
});

it("starts nothing after an abort", async () => {
  await expect(start("true", { signal: AbortSignal.abort("late") }).ended).rejects.toBe("late");
});

it("accepts a program that does not read its input", async () => {
  expect(await start("exit 0", { input: "x".repeat(2_000_000) }).ended).toMatchObject({ code: 0 });
});

describe("a command that cannot be started", () => {
  writeFileSync(join(directory, "text"), "");
  writeFileSync(join(directory, "windows"), "#!/bin/sh\r\n", { mode: 0o755 });
  symlinkSync("loop", join(directory, "loop"));

  it.each([
    ["absent", 127, "it does not exist"],
    ["echo hello", 127, "write sh -c before it"],
    ["windows", 127, "the interpreter"],
    ["text", 126, "not executable"],
    [".", 126, "not executable"],
    ["text/a", 126, "not a directory"],
    ["loop", 126, "loop of links"],
    ["x".repeat(300), 126, "too long"],
  ])("is explained: %s", async (name, exitCode, text) => {
    const expected = { exitCode, isPermanent: true, message: expect.stringContaining(text) as string };
    await expect(runChild([join(directory, name)], { env: {} })).rejects.toMatchObject(expected);
  });

  it("may start with another environment", async () => {
    await expect(runChild(["true"], { env: { KEY: "\0" } })).rejects.toMatchObject({ isPermanent: false });
  });
});

it("reads the same processes from ps", () => {
  const child = spawn("sleep", ["1000"], { detached: true });
  onTestFinished(() => void child.kill());
  // Within a few hours, because a container's idea of the boot can be wrong.
  const startedAt = expect.closeTo(Date.now(), -7) as number;
  const entry = { pid: child.pid, parent: process.pid, session: child.pid, startedAt };
  expect(fromPs()).toContainEqual(entry);
  expect(fromPs(child.pid)).toEqual([entry]);
});
