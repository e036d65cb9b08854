/** The command of `synod work`: what becomes of its output, its exit code, and the programs that it starts. */
import { expect, it, onTestFinished, vi } from "vitest";
import { CannotStart, runCommand } from "../../../src/cli/coordination/job-command.ts";
import { valueIn } from "../../../src/cli/coordination/json-input.ts";
import type { Job } from "../../../src/client/index.ts";

const jobOf = (parts: Partial<Job> = {}): Job =>
  ({ id: "q:2-0", token: 3, attempt: 1, data: null, signal: new AbortController().signal, ...parts }) as Job;
const shell = async (script: string, parts?: Partial<Job>): Promise<unknown> =>
  runCommand(["sh", "-c", script], jobOf(parts), process.env);

it("keeps characters whole that arrive in several pieces", async () => {
  const data = "€".repeat(50_000);
  expect(await shell("cat", { data })).toBe(data);
});

it("names output that cannot be a result", async () => {
  await expect(shell("printf '\\377'")).rejects.toThrow("not UTF-8");
  await expect(shell("head -c 2000000 /dev/zero")).rejects.toThrow("printed 2000000 bytes");
  await expect(shell("echo [9007199254740993]")).rejects.toThrow("would be rounded");
  await expect(shell("echo 1e400")).rejects.toMatchObject({ retry: false });
  expect(() => valueIn('{"price":12345678901234567.89}')).toThrow("12345678901234567.89 would be rounded");
  expect(valueIn('\uFEFF[0.30000000000000004,"9007199254740993"]\r\n')).toEqual([0.1 + 0.2, "9007199254740993"]);
});

it("distinguishes a final failure and a missing command from other failures", async () => {
  await expect(shell("exit 1")).rejects.toMatchObject({ retry: true });
  await expect(shell("exit 65")).rejects.toMatchObject({ retry: false });
  await expect(runCommand(["/no/such/command"], jobOf(), {})).rejects.toBeInstanceOf(CannotStart);
});

it("ends the programs that the command has started", async () => {
  const lost = new AbortController();
  const stderr = vi.spyOn(process.stderr, "write").mockImplementation(() => (lost.abort(), true));
  onTestFinished(() => stderr.mockRestore());
  // The output stays open for as long as `sleep` runs.
  await expect(shell("sleep 1000 & echo started >&2; wait", { signal: lost.signal })).rejects.toThrow("SIGTERM");
});
