/** The cases in which a lock, a lease or a job must signal its end. Each scenario has the namespace of its name. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { until } from "../../../scripts/package/new-project.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import type { Scenarios, Shell } from "./installation.ts";

async function runProgram(shell: Shell, name: string): Promise<void> {
  const entryPoints = [join(import.meta.dirname, "programs", `${name}.ts`)];
  const outfile = join(shell.directory, `${name}.mjs`);
  buildSync({ entryPoints, outfile, bundle: true, format: "esm", platform: "node" });
  await shell.run(`node ${name}.mjs`);
}

/** It prints to standard error, because `synod work` takes standard output as the job's result. */
const holder = "sh -c 'echo pid $$ >&2; exec sleep 3600'";

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

export const endings: Scenarios = {
  "closed-pushes": async (shell) => runProgram(shell, "closed-pushes"),
  "lost-contact": async (shell) => runProgram(shell, "lost-contact"),

  async "lost-contact-of-commands"(shell) {
    await shell.run("synod queue set mail --lease 10");
    await shell.run(`synod enqueue mail '"hello"'`);
    const proxy = await FaultyProxy.start(shell.env["SYNOD_URL"] ?? "");
    const distant = shell.with({ SYNOD_URL: proxy.url });
    const worker = distant.start(`synod work mail -- ${holder}`);
    const lines = ["lock deploy --ttl 10", "elect primary --ttl 10 --value ada", "lease --ttl 10"];
    const others = lines.map((line) => distant.start(`synod ${line} -- ${holder}`));
    const pids = await Promise.all([worker, ...others].map(async (one) => Number(await one.prints(/^pid (\d+)\n/m))));
    proxy.faultOf = () => "hang";
    proxy.cut();
    await until("the end of the commands' programs", async () => !pids.some(isRunning));
    proxy.close();
    for (const program of others) await assert.rejects(program.succeeds(), /ended with \d/);
    await worker.stop();
  },
};
