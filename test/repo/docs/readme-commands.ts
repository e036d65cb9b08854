/** Pastes the README's requests into a shell, and compares their output. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, onTestFinished } from "vitest";
import { launch } from "../../releases/recorded/launch.ts";
import { blocksOf, patternOf, type Example } from "../../e2e/support/manual-page.ts";

const examples = blocksOf("README.md").flatMap(({ kind, text }, at, blocks): readonly Example[] =>
  kind === "sh" ? [{ command: text, output: blocks[at + 1]?.text ?? "" }] : [],
);

export async function expectOutputsIn(shell: string, flags: readonly string[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "synod-readme-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const synod = await launch(resolve(import.meta.dirname, "../../.."), join(directory, "data"));
  onTestFinished(async () => synod.stop());
  const lines = [
    'curl() { command curl --silent --show-error "$@" 2>&1; }',
    ...examples.map(({ command }) => `${command.replaceAll("http://127.0.0.1:8787", synod.url)}printf '\\036'`),
  ];
  // In a session of its own, zsh has no terminal, and reads its standard input.
  const options = { cwd: directory, env: { ...process.env, NO_PROXY: "*" }, detached: true, stdio: "pipe" } as const;
  const printed = String(execFileSync(shell, flags, { ...options, input: `${lines.join("\n")}\n` })).split("\x1e");
  expect(examples.length).toBeGreaterThan(3);
  for (const [at, { command, output }] of examples.entries()) expect(printed[at], command).toMatch(patternOf(output));
}
