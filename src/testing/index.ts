/**
 * The module `synod/testing`: starts `workers/testing/server.ts` for a test in Node. It runs only as a part of the built
 * package. Its types for users are in `types.d.ts`.
 */
import type { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { Synod } from "../client/index.ts";
import { startSingle, type Single } from "../launcher/single.ts";
import { beginTestEpoch } from "../support/test-hooks.ts";
import type { TestSynod } from "./types.d.ts";

const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** Jest's sandbox in Node 20 lacks the symbol. Compilers then use this one. */
const asyncDispose: typeof Symbol.asyncDispose = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

export async function startSynod(): Promise<TestSynod> {
  const server = await startSingle({
    dataDir: null,
    port: 0,
    // Jobs may be pushed to a server of the test.
    checkPrivate: true,
    entry: beside("testing-server.js"),
    imports: [beside("worker.js")],
  });
  // A test that forgets `stop` must still end. The keeper then ends the runtime.
  for (const handle of handlesOf(server)) handle?.unref();
  const synod = new Synod(server.url);
  let stopped: Promise<void> | null = null;

  async function control(action: "advance" | "reset", body: object): Promise<void> {
    if (stopped !== null) throw new Error(`${action}: this Synod was stopped`);
    beginTestEpoch();
    const response = await fetch(`${server.url}/_test/${action}`, { method: "POST", body: JSON.stringify(body) });
    beginTestEpoch();
    if (!response.ok) throw new (response.status === 400 ? RangeError : Error)(await response.text());
  }

  async function end(): Promise<void> {
    for (const handle of handlesOf(server)) handle?.ref();
    synod.close();
    // The data is deleted anyway, so the runtime need not wait for its open requests.
    server.children[0]?.kill("SIGKILL");
    await server.stop();
  }

  const stop = async (): Promise<void> => (stopped ??= end());
  return {
    url: server.url,
    synod,
    advance: async (seconds, options) => control("advance", { seconds, wait: options?.wait }),
    reset: async () => control("reset", {}),
    stop,
    [asyncDispose]: stop,
  };
}

const handlesOf = ({ children }: Single): readonly ({ ref(): void; unref(): void } | null)[] =>
  children.flatMap((child) => [child, ...(child.stdio as readonly unknown[] as readonly (Socket | null)[])]);
