import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { served } from "../../support/served.ts";
import { processesNaming } from "../../support/processes/launched.ts";

it("a killed benchmark leaves neither its bridge nor its directory", async () => {
  const upstream = await served(createServer((_, response) => response.end("{}")));
  onTestFinished(upstream.stop);
  const namespace = crypto.randomUUID();
  const script = `
    import { writeSync } from "node:fs";
    import { startKeptBridge } from "${new URL("../../support/measuring/kept-bridge.ts", import.meta.url).href}";
    import { Resources } from "${new URL("../../support/measuring/resources.ts", import.meta.url).href}";
    const resources = await Resources.open();
    await startKeptBridge(resources, "${upstream.url}", ["--namespace", "${namespace}"]);
    writeSync(1, JSON.stringify(resources.directory));
    process.kill(process.pid, "SIGKILL");`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [directory] = await Promise.all([json(child.stdout) as Promise<string>, once(child, "exit")]);
  await expect.poll(() => [processesNaming(namespace), existsSync(directory)]).toEqual([[], false]);
});
