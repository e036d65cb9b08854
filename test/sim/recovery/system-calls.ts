/**
 * Lets a command of `synod` run unchanged in a simulated process. Files and compression are real, but synchronous, because
 * the timing of other threads is not deterministic. All other code gets Node's own functions.
 */
import crypto from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { gunzipSync, gzipSync } from "node:zlib";
import { running } from "../library/client-process.ts";
import { replace } from "../library/globals.ts";

/** The surroundings of the commands. */
export interface Terminal {
  fetch(url: string, init: RequestInit): Promise<Response>;
  print(text: string): void;
  /** Called before each change of a file. The process may die here. */
  beforeWrite(): void;
}

type Call = (...args: readonly unknown[]) => unknown;

const reading = ["access", "readdir", "readFile", "stat"] as const;
const writing = ["appendFile", "mkdir", "rename", "rm", "rmdir", "writeFile"] as const;

function atOnce(convert: (bytes: Buffer) => Uint8Array) {
  return class extends TransformStream<Uint8Array, Uint8Array> {
    constructor() {
      const chunks: Uint8Array[] = [];
      super({
        transform: (chunk) => void chunks.push(chunk),
        flush: (to) => to.enqueue(convert(Buffer.concat(chunks))),
      });
    }
  };
}

/** @returns a function that restores everything. */
export function useSystemCalls(terminal: Terminal): () => void {
  const simulate = (owner: object, name: string, simulated: Call): (() => void) => {
    const real = (Reflect.get(owner, name) as Call).bind(owner);
    return replace(owner, name, (...args: readonly unknown[]) =>
      (running.getStore() === undefined ? real : simulated)(...args),
    );
  };
  const write = async (work: () => unknown): Promise<unknown> => {
    terminal.beforeWrite();
    return running.getStore()?.isAlive === true ? work() : new Promise(() => undefined);
  };
  const open: Call = async (path, flags) => {
    const create = (): void => (flags === "r" ? fs.accessSync(String(path)) : fs.writeFileSync(String(path), ""));
    await write(create);
    const writeFile = async (bytes: Uint8Array) => write(() => fs.writeFileSync(String(path), bytes));
    return { writeFile, sync: async () => undefined, close: async () => undefined };
  };
  const synchronous = (name: string): Call => Reflect.get(fs, `${name}Sync`) as Call;
  // A killed command cannot remove these directories.
  const temporary: string[] = [];
  const mkdtemp: Call = async (prefix) =>
    write(() => {
      temporary.push(fs.mkdtempSync(String(prefix)));
      return temporary.at(-1);
    });
  async function* createReadStream(...args: readonly unknown[]): AsyncGenerator<unknown, void> {
    yield synchronous("readFile")(...args);
  }
  const restorers = [
    ...reading.map((name) => simulate(fs.promises, name, async (...args) => synchronous(name)(...args))),
    ...writing.map((name) => simulate(fs.promises, name, async (...args) => write(() => synchronous(name)(...args)))),
    simulate(fs.promises, "open", open),
    simulate(fs.promises, "mkdtemp", mkdtemp),
    simulate(fs, "createReadStream", createReadStream),
    simulate(crypto, "randomUUID", () => globalThis.crypto.randomUUID()),
    simulate(globalThis, "fetch", async (url, init) => terminal.fetch(String(url), init as RequestInit)),
    // A killed command cannot remove its handlers of signals.
    simulate(process, "on", () => process),
    ...[process.stdout, process.stderr].map((stream) =>
      simulate(stream, "write", (text) => terminal.print(String(text))),
    ),
    replace(globalThis, "CompressionStream", atOnce(gzipSync)),
    replace(globalThis, "DecompressionStream", atOnce(gunzipSync)),
  ];
  syncBuiltinESMExports();
  const { exitCode } = process;
  return () => {
    for (const restore of restorers) restore();
    syncBuiltinESMExports();
    for (const directory of temporary) fs.rmSync(directory, { recursive: true, force: true });
    process.exitCode = exitCode;
  };
}
