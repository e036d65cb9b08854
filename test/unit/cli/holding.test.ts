/** A command under a lock: when its processes are killed, and when the lock is released. The tests set the clock. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { runHolding } from "../../../src/cli/locks/holding.ts";
import { SynodError } from "../../../src/client/error.ts";
import { UsageError } from "../../../src/program/errors.ts";
import { isRunning } from "../../support/running.ts";

/** @param script gets the file for a process id as `$0`. */
function hold(
  script: string,
  flags: object,
  { lost = new AbortController(), isReleased = true, deadline = Infinity } = {},
) {
  const directory = mkdtempSync(join(tmpdir(), "synod-holding-"));
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    vi.restoreAllMocks();
    rmSync(directory, { recursive: true });
  });
  const file = join(directory, "pid");
  const pid = (): number => (existsSync(file) ? Number(readFileSync(file, "utf8")) : 0);
  const runningAtRelease: boolean[] = [];
  const release = async (): Promise<boolean> => {
    runningAtRelease.push(pid() > 0 && isRunning(pid()));
    return isReleased && !lost.signal.aborted;
  };
  const values = { url: "http://127.0.0.1:1", ...flags };
  const ended = runHolding(
    { values, switches: new Set(), words: [], program: ["sh", "-c", script, file] },
    { acquire: async () => ({ signal: lost.signal, deadline, release }), variables: () => ({}) },
  );
  const logged = (): string => stderr.mock.calls.map(([text]) => String(text)).join("");

  async function expectKillAt(ms: number): Promise<void> {
    now.mockReturnValue(ms - 1);
    await pause(300);
    expect(isRunning(pid())).toBe(true);
    now.mockReturnValue(ms);
    await ended;
    expect(runningAtRelease).toEqual([false]);
  }
  return { now, pid, lost, ended, logged, expectKillAt };
}

it("kills a command a tenth of the ttl after the loss, also with a ttl of a year", async () => {
  const { pid, lost, ended, logged, expectKillAt } = hold("trap '' TERM; echo $$ >$0; exec sleep 1000", {
    ttl: "31536000",
  });
  await expect.poll(pid).toBeGreaterThan(0);
  lost.abort(new Error("it is lost"));
  await expectKillAt(3_153_600_000);
  expect([await ended, logged()]).toEqual([125, "synod: it is lost\n"]);
});

it.each([
  [{}, 5_000],
  [{ grace: "90" }, 90_000],
])("with %j, kills remaining processes after %i ms", async (flags, graceMs) => {
  const { now, ended, logged, expectKillAt } = hold("trap '' TERM; sleep 1000 & echo $! >$0; exit 3", flags);
  // The clock moves until SIGTERM is sent, and then stands.
  let at = 0;
  now.mockImplementation(() => (logged() === "" ? (at += 500) : at));
  await expect.poll(logged).toContain("left running");
  await expectKillAt(at + graceMs);
  expect(await ended).toBe(3);
});

it("starts nothing if the lock is lost already", async () => {
  const lost = new AbortController();
  lost.abort(new Error("it is lost"));
  const { pid, ended, logged } = hold("echo $$ >$0", {}, { lost });
  expect([await ended, pid(), logged()]).toEqual([125, 0, "synod: it is lost\n"]);
});

it("warns if the release does not find the lock", async () => {
  const { ended, logged } = hold("exit 0", {}, { isReleased: false });
  expect([await ended, logged()]).toEqual([0, expect.stringContaining("the release failed")]);
});

it("ends the command if the watchdog's deadline has passed, although the lock is still held", async () => {
  const { ended, logged } = hold("exec sleep 1000", { ttl: "1" }, { deadline: Date.now() - 1000 });
  expect([await ended, logged()]).toEqual([125, expect.stringContaining("stopped for too long")]);
});

it("reports a token that ends during the wait as a wrong token, although the outcome is unknown", async () => {
  const error = new SynodError("unauthorized", "the token was revoked", { status: 401, outcome: "unknown" });
  const ended = runHolding(
    { values: { url: "http://127.0.0.1:1" }, switches: new Set(), words: [], program: ["true"] },
    { acquire: async () => Promise.reject(error), variables: () => ({}) },
  );
  await expect(ended).rejects.toBeInstanceOf(UsageError);
});
