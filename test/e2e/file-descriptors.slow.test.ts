/** `npm start` with more connections than file descriptors. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { processesNaming } from "../support/processes/launched.ts";

const script = join(import.meta.dirname, "../../scripts/start.ts");

/** Opens connections, and closes them all once the server has closed one. */
async function flood(url: string, count: number): Promise<void> {
  const sockets = Array.from({ length: count }, () => connect(Number(new URL(url).port), "127.0.0.1").resume());
  await Promise.race(sockets.map(async (socket) => once(socket, "close").catch(() => undefined)));
  for (const socket of sockets) socket.destroy();
}

// A connection takes two descriptors. With one left, workerd drops the connection. With none left, it exits.
it.each([300, 301])(
  "[G44] a local server with %i descriptors serves again after more connections",
  async (limit) => {
    const data = mkdtempSync(join(tmpdir(), "synod-descriptors-"));
    const command = [process.execPath, script, "--port", "0", "--data", data];
    const launcher = spawn("sh", ["-c", `ulimit -n ${limit} && exec "$@"`, "sh", ...command]);
    const closed = once(launcher, "close");
    onTestFinished(async () => {
      launcher.kill();
      await closed;
      rmSync(data, { recursive: true, force: true });
    });
    let printed = "";
    for (const stream of [launcher.stdout, launcher.stderr])
      stream.on("data", (bytes: Buffer) => (printed += bytes.toString()));
    await expect.poll(() => printed, { timeout: 60_000 }).toContain("Ctrl-C ends it.");
    const url = /http:\S+/.exec(printed)?.[0] ?? "";
    const client = new Synod(url, { timeout: 30 });

    for (const value of ["first", "second"]) {
      await client.put("k", value);
      await flood(url, limit);
      expect((await client.get("k"))?.text()).toBe(value);
    }

    launcher.kill();
    expect(await closed).toEqual([0, null]);
    expect(printed).toContain("Too many open files");
    expect(processesNaming(data)).toEqual([]);
  },
  180_000,
);
