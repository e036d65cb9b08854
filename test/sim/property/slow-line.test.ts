/** The library's bursts over a line whose rate all open requests share, in virtual time. */
import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { seededRandom } from "../../../src/support/random.ts";
import {
  ScriptedServer,
  silent,
  useVirtualTime,
  within,
  written,
  type Script,
} from "../../unit/client/scripted-server.ts";
import { withErrorInReport } from "../../support/properties.ts";

useVirtualTime();

const tickMs = 100;
/** One value stays below the size from which a retry gets more time. So only the window lets such retries finish. */
const value = "x".repeat(15 * 1024);
const count = 200;

class Line {
  mbit: number;
  readonly #uploads = new Set<{ leftBytes: number; readonly signal: AbortSignal; readonly arrive: () => void }>();

  constructor(mbit: number) {
    this.mbit = mbit;
  }

  readonly script: Script = async ({ body, signal }) => {
    const { operations } = body as { readonly operations: readonly unknown[] };
    const leftBytes = operations.length * value.length;
    await new Promise<void>((resolve) => void this.#uploads.add({ leftBytes, signal, arrive: resolve }));
    return { results: operations.map(() => written) };
  };

  /** Carries data until `work` has ended. @returns its result or its error. */
  async carry(work: Promise<unknown>): Promise<unknown> {
    for (;;) {
      const result = await within(tickMs, work);
      if (result !== "pending") return result;
      const shareBytes = (this.mbit * 125 * tickMs) / this.#uploads.size;
      for (const upload of this.#uploads) {
        upload.leftBytes -= shareBytes;
        if (upload.leftBytes <= 0) upload.arrive();
        if (upload.leftBytes <= 0 || upload.signal.aborted) this.#uploads.delete(upload);
      }
    }
  }
}

it.for([false, true])(
  "[G40] a burst crosses a slow line, and a fast line restores the window (share: %s)",
  async (share) => {
    const property = fc.property(fc.integer({ min: 8, max: 20 }), fc.nat(), async (tenths, seed) => {
      const random = seededRandom(seed);
      vi.spyOn(Math, "random").mockImplementation(() => random.next());
      const line = new Line(tenths / 10);
      const server = new ScriptedServer(line.script, { share, timeout: 120 });
      const burst = async (): Promise<string> => {
        await Promise.all(Array.from({ length: count }, async () => server.client.put("k", value)));
        return "done";
      };
      expect(await line.carry(burst()), "the burst has failed").toBe("done");

      line.mbit = 1_000;
      await line.carry(burst());
      server.script = silent;
      const before = server.requests.length;
      await within(tickMs, burst());
      server.client.close();
      const openBytes = JSON.stringify(server.requests.slice(before).map(({ body }) => body)).length;
      expect(openBytes, "the window has stayed small").toBeGreaterThanOrEqual(2 * 1024 * 1024);
    });
    await fc.assert(property, { numRuns: 3, endOnFailure: true, ...withErrorInReport });
  },
);
