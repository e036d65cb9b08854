/** Runs the scripts of `.ci` with stand-ins for the programs that they call. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { afterAll } from "vitest";

export const root: string = resolve(import.meta.dirname, "../../..");

/** Notes the call, and fails if it is the call that `FAILING` names. */
const recording = `call="\${0##*/} $* (CI=$CI, seed=$SYNOD_SEED)"
echo "$call" >> "$LOG"
if [ "$call" = "$FAILING" ]; then exit "$CODE"; fi`;

const standIns = {
  npm: recording,
  micromamba: recording,
  "dpkg-query": 'echo "${PACKAGES:-installed}"',
  id: 'echo "${USER_ID:-0}"',
  "apt-get": "exit 100",
};

interface Outcome {
  readonly status: number | null;
  readonly printed: string;
  readonly calls: readonly string[];
}

type Run = (script: string, args?: readonly string[], variables?: Readonly<Record<string, string>>) => Outcome;

/** The stand-ins last until the end of the test file. */
export function useStandIns(): Run {
  const directory = mkdtempSync(join(tmpdir(), "synod-ci-"));
  const log = join(directory, "calls");
  afterAll(() => rmSync(directory, { recursive: true }));
  for (const [name, code] of Object.entries(standIns)) {
    writeFileSync(join(directory, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
  }

  return (script, args = [], variables = {}) => {
    writeFileSync(log, "");
    const env = { PATH: [directory, process.env["PATH"]].join(delimiter), LOG: log, SYNOD_SEED: "7", ...variables };
    const { status, stdout, stderr } = spawnSync("bash", [script, ...args], { cwd: root, env, encoding: "utf8" });
    return { status, printed: stdout + stderr, calls: readFileSync(log, "utf8").split("\n").slice(0, -1) };
  };
}
