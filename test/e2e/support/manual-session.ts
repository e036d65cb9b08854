/** Runs the shell sessions of the manual that need a server or a cluster of their own, and compares their output. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect } from "vitest";
import { blocksOf, patternOf, sessionOf, type Example } from "./manual-page.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

/** The blocks `console server` or `console cluster` of a page. The test of all pages leaves them out. */
export const sessionsOf = (page: string, needs: "server" | "cluster"): readonly (readonly Example[])[] =>
  blocksOf(page)
    .filter(({ kind }) => kind === `console ${needs}`)
    .map(({ text }) => sessionOf(text));

export interface Shell {
  /** The path of the built command `synod`. */
  readonly command: string;
  readonly directory: string;
  readonly url: string;
  /** The control port of the cluster, which has the number 8899 in the manual. */
  readonly controlUrl?: string | undefined;
}

/** Each command must succeed, and print what the page shows. @returns the output of each, with standard error. */
export async function typeSession(shell: Shell, examples: readonly Example[]): Promise<readonly string[]> {
  expect(examples).not.toEqual([]);
  const settings = {
    SYNOD_URL: shell.url,
    SYNOD_TOKEN: "",
    SYNOD_NAMESPACE: "",
    NODE_OPTIONS: tapOption,
    NO_PROXY: "*",
  };
  const options = { cwd: shell.directory, env: { ...process.env, ...settings, BACKUPS: "drill" } };
  const outputs: string[] = [];
  for (const { command, output } of examples) {
    const script = [
      "exec 2>&1; set -o pipefail",
      'curl() { command curl --silent --show-error "$@"; }',
      `synod() { "${process.execPath}" "${shell.command}" "$@"; }`,
      command.replace("http://127.0.0.1:8899", shell.controlUrl ?? ""),
    ];
    const { stdout } = await promisify(execFile)("bash", ["-c", script.join("\n")], options);
    expect(`${stdout.trim()}\n`, command).toMatch(patternOf(output));
    outputs.push(stdout);
  }
  return outputs;
}
