/** The built `synod` and a server, for the tests of one file. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { linkCommand } from "../../support/shared-builds.ts";
import { Synod } from "../../../src/client/index.ts";
import { servedSynod, type Served } from "../../support/served.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

interface StartOptions {
  readonly url?: string;
  /** Null: standard input stays open. */
  readonly input?: string | Uint8Array | null;
  readonly env?: NodeJS.ProcessEnv;
}

export function commandFixture() {
  const directory = mkdtempSync(join(tmpdir(), "synod-command-"));
  /** The built command starts faster than the sources. */
  const command = join(directory, "synod.mjs");
  const children = new Set<ChildProcess>();
  let server: Served;
  let synod: Synod;

  beforeAll(async () => {
    await linkCommand(command);
    server = await servedSynod();
    synod = new Synod(server.url);
  });
  afterAll(async () => {
    for (const child of children) child.kill("SIGKILL");
    synod.close();
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  /** Starts any program without the terminal of the tests. Its scripts can run `$SYNOD`. */
  function startProgram([file = "", ...args]: readonly string[], options: StartOptions = {}) {
    const { url = server.url, input = "", env = {} } = options;
    const settings = { SYNOD_URL: url, SYNOD_TOKEN: "", SYNOD_NAMESPACE: "", NODE_OPTIONS: tapOption };
    const child = spawn(file, args, {
      env: { ...process.env, ...settings, SYNOD: `${process.execPath} ${command}`, ...env },
      cwd: directory,
      detached: true,
    });
    children.add(child);
    const printed = { stdout: "", stderr: "" };
    child.stdout.on("data", (bytes: Buffer) => (printed.stdout += bytes.toString()));
    child.stderr.on("data", (bytes: Buffer) => (printed.stderr += bytes.toString()));
    if (input !== null) child.stdin.end(input);
    const ended = once(child, "close").then(([code]) => ({ code: code as number | null, ...printed }));
    return { child, printed, ended };
  }
  const start = (args: readonly string[], options?: StartOptions) =>
    startProgram([process.execPath, command, ...args], options);

  return {
    directory,
    command,
    startProgram,
    start,
    run: async (args: readonly string[], options?: StartOptions) => start(args, options).ended,
    client: (): Synod => synod,
    url: (): string => server.url,
    /** A proxy for one test. */
    proxy: async (): Promise<FaultyProxy> => {
      const proxy = await FaultyProxy.start(server.url);
      onTestFinished(() => proxy.close());
      return proxy;
    },
  };
}
