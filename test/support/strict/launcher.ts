/**
 * Starts the strict mode: Synod's unchanged Worker in the real runtime, inside a wrapper (`worker/`) that imitates
 * Cloudflare's limits and faults. All regions run in one process, with new data.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { withApiDocument } from "../../../src/launcher/api-document.ts";
import { withConsole } from "../../../src/launcher/console.ts";
import { gatewayEntry } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { controlPath, currentCode, type Report, type Selector, type Switches } from "./switches.ts";

export interface StrictOptions {
  readonly switches?: Partial<Switches>;
  /** The variables of a deployment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Further code for the switch `versions`: the path of each main module, by name. */
  readonly code?: Readonly<Record<string, string>>;
}

export interface Strict {
  /** The gateway of `wnam`. The request header `strict-region` selects that of `enam` or `weur`. */
  readonly url: string;
  /** The lines that the Worker and the runtime have printed. */
  readonly log: readonly string[];
  /** Changes these switches and keeps the others. */
  readonly set: (switches: Partial<Switches>) => Promise<void>;
  readonly evict: (selector: Selector) => Promise<void>;
  /** The platform refuses each call of these objects as too deep, until they restart. */
  readonly stick: (selector: Selector) => Promise<void>;
  /** No timer of these objects fires any more, until they restart. */
  readonly stopTimers: (selector: Selector) => Promise<void>;
  /** Sets all clocks forward, and rings the alarms that are then due. Replaces the switch `clockOffsetMs`. */
  readonly skip: (ms: number) => Promise<void>;
  readonly report: () => Promise<Report>;
  /** Suspends the whole process. */
  readonly pause: (ms: number) => Promise<void>;
  /** Also deletes the data. */
  readonly stop: () => Promise<void>;
}

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

export async function startStrict({ switches = {}, environment = {}, code = {} }: StrictOptions = {}): Promise<Strict> {
  const directory = mkdtempSync(join(tmpdir(), "synod-strict-"));
  const entry = join(directory, "entry.js");
  writeFileSync(entry, await entryOf({ [currentCode]: gatewayEntry, ...code }));
  const log: string[] = [];
  const dataDir = join(directory, "data");
  const options = { dataDir, port: 0, entry, checkPrivate: true, log: (line: string) => void log.push(line) };
  const synod = await startSingle({ ...options, environment: { SYNOD_HIBERNATE: "true", ...environment } });

  const control = async (action: string, argument: unknown): Promise<Report> => {
    const body = JSON.stringify(argument);
    const response = await fetch(`${synod.url}${controlPath}${action}`, { method: "POST", body });
    if (!response.ok) throw new Error(`the strict mode has failed: ${synod.lastOutput()}`);
    return (await response.json()) as Report;
  };
  let evictions: ReturnType<typeof setInterval> | undefined;
  const set = async (changed: Partial<Switches>): Promise<void> => {
    await control("set", changed);
    if (changed.evictEveryMs === undefined) return;
    clearInterval(evictions);
    if (changed.evictEveryMs === null) return;
    // The last one may meet a runtime that has ended.
    evictions = setInterval(() => void control("evict-one", "*").catch(() => undefined), changed.evictEveryMs);
  };
  await set(switches);
  let skippedMs = 0;
  return {
    url: synod.url,
    log,
    set,
    evict: async (selector) => {
      await control("evict", selector);
    },
    stick: async (selector) => {
      await control("stick", selector);
    },
    stopTimers: async (selector) => {
      await control("stop-timers", selector);
    },
    async skip(ms) {
      skippedMs += ms;
      await set({ clockOffsetMs: { "*": skippedMs } });
      await control("move-alarms", null);
    },
    report: async () => control("report", null),
    async pause(ms) {
      process.kill(synod.pid, "SIGSTOP");
      await sleep(ms);
      process.kill(synod.pid, "SIGCONT");
    },
    async stop() {
      clearInterval(evictions);
      await synod.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** The main module: the wrapper, and each version as a function that the wrapper runs once for each isolate. */
async function entryOf(code: Readonly<Record<string, string>>): Promise<string> {
  const wrapper = JSON.stringify(pathOf("worker/entry.ts"));
  const lines = [
    `import { code } from ${JSON.stringify(pathOf("worker/isolates.ts"))};`,
    `export * from ${wrapper};`,
    `export { default } from ${wrapper};`,
  ];
  for (const [name, path] of Object.entries(code)) {
    lines.push(`code.set(${JSON.stringify(name)}, (require, module) => {\n${await commonJsOf(path)}\n});`);
  }
  return lines.join("\n");
}

async function commonJsOf(path: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [path],
    write: false,
    bundle: true,
    format: "cjs",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*"],
    plugins: [withConsole, withApiDocument],
    // The checkout of a release has no packages of its own.
    nodePaths: [pathOf("../../../node_modules")],
    logLevel: "silent",
  });
  return outputFiles.map(({ text }) => text).join("");
}
