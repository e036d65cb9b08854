/** Sends SIGTERM to `synod lock` and `synod start`, which a script has started in the way that the manual teaches. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { userEnvironment } from "../../../scripts/package/new-project.ts";
import { signalProcess } from "../../../src/launcher/signal-process.ts";
import { Shell, type Program } from "../installed/installation.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";

const setup = blocksOf("docs/guides/getting-started.md").find(({ text }) => text.includes("export SYNOD_URL"))?.text;

/** @param directory a clone, or a project that has installed Synod. @param variables further ones for the command. */
export async function checkSignals(directory: string, scratch: string, variables: NodeJS.ProcessEnv): Promise<void> {
  const shell = new Shell(directory, { ...userEnvironment(scratch), ...variables });

  /** Runs the command during `work`, and then sends SIGTERM to the process that the script knows as `$!`. */
  async function terminateAfter(name: string, line: string, work: (script: Program) => Promise<unknown>) {
    const file = join(scratch, `${name}.sh`);
    writeFileSync(file, `${setup}${line} &\necho "pid $!"\nwait $!\necho "exit code $?"\n`);
    const script = shell.start(`sh '${file}'`);
    const pid = Number(await script.prints(/^pid (\d+)\n/m));
    await work(script).catch((error: unknown) => {
      signalProcess(pid, "SIGKILL");
      throw error;
    });
    process.kill(pid, "SIGTERM");
    return script.prints(/^([^]*exit code \d+)\n/);
  }

  let url = "";
  const start = `synod start --port 0 --json --data '${join(scratch, "signals")}'`;
  const printedByStart = await terminateAfter("start", start, async (server) => {
    url = await server.prints(/"url":"(.+?)"/);
    const job = `sh -c 'trap "echo stopped; exit" TERM; echo holding; sleep 600 & wait'`;
    const lock = `synod lock a --url ${url} -- ${job}`;
    const printedByLock = await terminateAfter("lock", lock, async (holder) => holder.prints(/^holding$/m));
    assert.match(printedByLock, /^stopped$/m);
    assert.partialDeepStrictEqual(await (await fetch(`${url}/locks/a`)).json(), { holder: null });
  });
  assert.match(printedByStart, /exit code 0$/);
  await assert.rejects(fetch(url));
}
