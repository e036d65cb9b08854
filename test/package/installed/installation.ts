/** Installs a tarball into an empty project, and runs programs there. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { run, until, userEnvironment } from "../../../scripts/package/new-project.ts";
import { runtimeBinary } from "../../../src/launcher/programs.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

/** No program needs this long, even on a machine that is very busy. */
const patienceMs = 600_000;
/** A server runs during all scenarios. */
const serverLifeMs = 3_600_000;

export interface Program {
  /** Waits until standard output or standard error matches. @returns the first group. @throws if the program ends first. */
  readonly prints: (pattern: RegExp) => Promise<string>;
  /** @returns standard output. @throws unless the program exits with 0. */
  readonly succeeds: () => Promise<string>;
  /** Sends SIGTERM. @throws if the program fails instead of ending. */
  readonly stop: () => Promise<void>;
}

/** A user's shell in the project. */
export class Shell {
  readonly directory: string;
  readonly env: NodeJS.ProcessEnv;
  /** The command lines that this shell and its copies have run. */
  readonly history: string[];

  constructor(directory: string, env: NodeJS.ProcessEnv, history: string[] = []) {
    this.directory = directory;
    this.env = env;
    this.history = history;
  }

  /** @returns a copy with further environment variables. */
  with(env: NodeJS.ProcessEnv): Shell {
    return new Shell(this.directory, { ...this.env, ...env }, this.history);
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.directory, file), text);
  }

  /** Runs a command to its end. @returns the first group of `expected`, or else all of standard output. */
  async run(line: string, expected: RegExp = /^/): Promise<string> {
    const output = (await this.start(line).succeeds()).trim();
    assert.match(output, expected, `${line} does not print ${expected}:\n${output}`);
    return expected.exec(output)?.[1] ?? output;
  }

  start(line: string, lifeMs = patienceMs): Program {
    this.history.push(line);
    const options = { cwd: this.directory, env: this.env, timeout: lifeMs, killSignal: "SIGKILL" } as const;
    const child = spawn("sh", ["-c", `exec ${line}`], { ...options, stdio: ["ignore", "pipe", "pipe"] });
    const kill = (): void => void child.kill("SIGKILL");
    process.prependListener("exit", kill);
    let [output, printed, isClosed] = ["", "", false];
    child.stdout.on("data", (bytes: Buffer) => (output += String(bytes)));
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (printed += String(bytes)));
    const closed = new Promise((resolve) => child.once("close", resolve)).finally(() => {
      isClosed = true;
      process.off("exit", kill);
    });
    const failure = (): string => `${line} ended with ${child.exitCode ?? child.signalCode}:\n${printed}`;
    const end = async (isExpected: () => boolean): Promise<string> => {
      await closed;
      // A program may catch the error of a missing function, log it, and go on.
      assert.ok(isExpected() && !/is not (a function|a constructor|defined)/.test(printed), failure());
      return output;
    };
    return {
      prints: async (pattern) =>
        until(`${pattern} from ${line}`, async () => {
          const found = pattern.exec(printed);
          assert.ok(found !== null || !isClosed, failure());
          return found?.[1] ?? found?.[0];
        }),
      succeeds: async () => end(() => child.exitCode === 0),
      async stop() {
        child.kill("SIGTERM");
        await end(() => child.exitCode === 0 || child.exitCode === 143 || child.signalCode === "SIGTERM");
      },
    };
  }
}

export async function install(scratch: string, tarball: string, packages: readonly string[] = []): Promise<Shell> {
  const project = join(scratch, "project");
  const env = userEnvironment(scratch);
  mkdirSync(project);
  const shell = new Shell(project, env).with({
    PATH: [join(project, "node_modules/.bin"), env["PATH"]].join(delimiter),
    // Only the collector of workerd's warnings stays.
    NODE_OPTIONS: tapOption,
    // `synod start` would download the same binary.
    SYNOD_WORKERD: runtimeBinary(),
    SYNOD_TOKEN: "root-token-of-the-installed-package",
  });
  shell.write("package.json", JSON.stringify({ type: "module" }));
  run(project, env, "npm", "install", tarball, ...packages);
  return shell;
}

/** Runs `synod start` during `work`, which gets a shell with its address. */
export async function withServer(shell: Shell, flags: string, work: (shell: Shell) => Promise<void>): Promise<void> {
  const server = shell.start(`synod start --port 0 --json ${flags}`, serverLifeMs);
  try {
    await work(shell.with({ SYNOD_URL: await server.prints(/"url":"(.+?)"/) }));
  } finally {
    await server.stop();
  }
}

export type Scenarios = Readonly<Record<string, (shell: Shell) => Promise<void>>>;
