/** What the programs of this folder share. They run in the project that has installed the package. */
import { execFile } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type * as library from "../../../../src/client/index.ts";
import { webUses, type SignalUse } from "../../../support/signal-uses.ts";

// The name is a variable, so that neither the bundler nor the compiler resolves it.
const packageName = "synod";
export const { Synod, serve } = (await import(packageName)) as typeof library;

export const url = process.env["SYNOD_URL"] ?? "";
export const options = { token: process.env["SYNOD_TOKEN"], namespace: process.env["SYNOD_NAMESPACE"], timeout: 300 };

/** @returns the URL of a new server on loopback. */
export async function listen(respond: RequestListener): Promise<string> {
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const silentUrl = await listen(() => undefined);
const hourMs = 3_600_000;

export const uses: Readonly<Record<string, SignalUse>> = {
  ...webUses,
  fetch: async (signal) => fetch(silentUrl, { signal }),
  "fetch-with-timeout": async (signal) =>
    fetch(silentUrl, { signal: AbortSignal.any([signal, AbortSignal.timeout(hourMs)]) }),
  timer: async (signal) => sleep(hourMs, undefined, { signal }),
  event: async (signal) => once(new EventEmitter(), "never", { signal }),
  stream: async (signal) => pipeline(new PassThrough(), new PassThrough(), { signal }),
  // `cat` also ends if this process dies.
  child: async (signal) => promisify(execFile)("cat", { signal }),
};

/** Waits until `missing` is empty. @throws {Error} that lists what is still missing after two minutes. */
export async function untilNone(what: string, missing: () => readonly string[]): Promise<void> {
  for (const end = Date.now() + 120_000; missing().length > 0; await sleep(100)) {
    if (Date.now() > end) throw new Error(`${what}: ${missing().join(", ")}`);
  }
}
