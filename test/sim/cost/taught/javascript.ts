/**
 * Runs the text of a program in a simulated process. The program gets the real library, virtual timers, and a `process`
 * that never gets a signal and never exits. Its servers listen nowhere.
 */
import { stripTypeScriptTypes } from "node:module";
import { runInThisContext } from "node:vm";
import { crc32 } from "node:zlib";
import * as library from "../../../../src/client/index.ts";
import type { ClientProcess } from "../../library/client-process.ts";
import type { SendRequest } from "../deployment.ts";

export interface Host {
  readonly process: ClientProcess;
  readonly send: SendRequest;
  /** Counts the copies of the program, from 0. */
  readonly copy: number;
}

type Names = Readonly<Record<string, unknown>>;

const nothing = (): void => undefined;
const origin = "http://127.0.0.1";

export const fetchOf =
  ({ send }: Host) =>
  async (url: string, init: RequestInit = {}): Promise<Response> =>
    send(url.slice(origin.length), init);

function modulesOf(host: Host): Readonly<Record<string, Names>> & { readonly synod: Names } {
  /** Reaches the simulated deployment, whatever address the program passes. */
  class Synod extends library.Synod {
    constructor() {
      super(origin, { fetch: fetchOf(host), share: true });
    }
  }

  let servers = 0;
  function createServer(): object {
    const port = 10_000 + 100 * host.copy + servers++;
    const server = { listen: () => server, address: () => ({ port }), close: nothing };
    return server;
  }

  async function sleep(ms: number, _value?: unknown, { signal }: { signal?: AbortSignal } = {}): Promise<void> {
    await host.process.sleep(ms, signal);
    signal?.throwIfAborted();
  }

  const once = async (_: unknown, event: string): Promise<void> =>
    event === "listening" ? undefined : new Promise(nothing);

  return {
    synod: { ...library, Synod },
    "/synod.js": { Synod },
    "./connect.mjs": { synod: new Synod() },
    "node:events": { once },
    "node:http": { createServer },
    "node:fs": { existsSync: () => false, writeFileSync: nothing },
    "node:timers/promises": { setTimeout: sleep },
    "node:zlib": { crc32 },
  };
}

function globalsOf({ process, copy }: Host): Names {
  function setInterval(run: () => void, ms: number): void {
    process.setTimer(() => {
      setInterval(run, ms);
      run();
    }, ms);
  }
  return {
    setInterval,
    AbortSignal: {
      any: (signals: AbortSignal[]) => AbortSignal.any(signals),
      timeout: (ms: number) => process.abortAfter(ms),
    },
    process: { env: {}, argv: ["node", "program", `copy-${copy}`], once: nothing, exit: nothing },
    // A program that only logs its errors must not look cheap.
    console: { log: nothing, warn: fail, error: fail },
  };
}

function fail(...logged: unknown[]): never {
  throw new Error("the program has logged a failure", { cause: logged });
}

/** Turns a module, or the script of a page, into the body of a function. */
function bodyOf(text: string): string {
  const script = /<script type="module">([^]*?)<\/script>/.exec(text)?.[1] ?? text;
  return stripTypeScriptTypes(script)
    .replaceAll(
      /^\s*import (\{[^}]*\}) from (".*");$/gm,
      (_, names: string, from: string) => `const ${names.replaceAll(" as ", ": ")} = importModule(${from});`,
    )
    .replaceAll(/^export (default )?/gm, "");
}

/**
 * @param given the names that a fragment takes from the reader's own program, or imports from a module that
 * is not simulated. `synod` and the library's exports are always there.
 */
export async function runJavaScript(text: string, host: Host, given: Names = {}): Promise<void> {
  const modules = modulesOf(host);
  const importModule = (name: string): Names => modules[name] ?? given;
  const names = { ...modules.synod, ...modules["./connect.mjs"], ...globalsOf(host), importModule, ...given };
  const source = `async ({ ${Object.keys(names).join()} }) => { { ${bodyOf(text)} \n} }`;
  await (runInThisContext(source) as (names: Names) => Promise<void>)(names);
}
