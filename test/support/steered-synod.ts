/** A real Synod in workerd, whose clock a test can move forward, and whose replicas a test can stop at an assertion. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { startSingle } from "../../src/launcher/single.ts";
import type { Served } from "./served.ts";

export interface Steered extends Served {
  /** Restarts the server with its clock this far ahead. A running replica would report its alarm as lost. */
  readonly skip: (ms: number) => Promise<void>;
  /** While this is on, every replica fails an assertion when it applies a write of the key `fatal`. */
  readonly failAssertion: (isOn: boolean) => Promise<void>;
}

const source = (path: string): string => JSON.stringify(resolve(import.meta.dirname, "../..", path));

/** A local server runs the gateway and all objects in one isolate, so they share its variables. */
const workerOf = (aheadMs: number): string => `import synod from ${source("workers/package.ts")};
import { Store } from ${source("src/store/store.ts")};
import { assert } from ${source("src/support/assert.ts")};
export { Acceptor, Checker, Clock, Replica } from ${source("workers/package.ts")};

const { now } = Date;
Date.now = () => now() + ${aheadMs};

let fails = false;
const { apply } = Store.prototype;
Store.prototype.apply = function (at, encoded, batch) {
  assert(!fails || !encoded.includes("fatal"), "the test's assertion");
  return apply.call(this, at, encoded, batch);
};

export default {
  async fetch(request, env, ctx) {
    if (new URL(request.url).pathname !== "/assertion") return synod.fetch(request, env, ctx);
    return Response.json((fails = await request.json()));
  },
};`;

/** @param log receives each line of the server's log. */
export async function steeredSynod(log?: (line: string) => void): Promise<Steered> {
  const directory = mkdtempSync(join(tmpdir(), "synod-steered-"));
  const start = async (aheadMs: number, port: number): Promise<Served> => {
    const entry = join(directory, `worker-${aheadMs}.js`);
    writeFileSync(entry, workerOf(aheadMs));
    return startSingle({ dataDir: join(directory, "data"), port, entry, ...(log && { log }) });
  };

  let server = await start(0, 0);
  const { url } = server;
  return {
    url,
    async skip(ms) {
      await server.stop();
      server = await start(ms, Number(new URL(url).port));
    },
    async failAssertion(isOn) {
      await (await fetch(`${url}/assertion`, { method: "POST", body: JSON.stringify(isOn) })).json();
    },
    async stop() {
      await server.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
