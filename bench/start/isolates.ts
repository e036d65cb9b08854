/**
 * Measures new isolates of one Worker. Each process holds one copy of the Worker for each kind of request, so each request
 * meets only new isolates. One more copy goes first and warms the process, because Cloudflare's processes are warm too.
 */
import { median } from "../../test/support/measuring/report.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import type { Turn } from "../comparison.ts";
import { keysOf, progress } from "../run.ts";
import { processNames, roles, rootToken } from "./config.ts";
import { cpuMsWhenIdle, Installation, type Runtime, type Site } from "./processes.ts";
import type { Subject } from "./subjects.ts";

interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
}

const calls = {
  proposal: { method: "PUT", path: "/decisions/new", body: "value" },
  lookup: { method: "GET", path: "/services/web" },
  time: { method: "GET", path: "/time" },
} as const satisfies Record<string, Call>;

export type Kind = keyof typeof calls;
export const kinds: readonly Kind[] = keysOf(calls);
export const copies: number = kinds.length + 1;

/** Processor times of one round. */
export interface Sample {
  readonly loadMs: number;
  /** The first request, in the order of `roles`. */
  readonly firstMs: Readonly<Record<Kind, readonly number[]>>;
}

/** How long the objects get to finish their first writes, such as reports between regions. */
const settlingMs = 1_500;
/** On a busy machine, a cold request can time out. The time of its repetition then counts too. */
const maxAttempts = 4;

async function send({ ports }: Site, { mount }: Subject, copy: number, call: Call, token: string): Promise<string> {
  const { method, path, body = null } = call;
  const type = body?.startsWith("{") === true ? "application/json" : "text/plain";
  // The next round has a new process at this port.
  const headers = { authorization: `Bearer ${token}`, connection: "close", "content-type": type };
  const url = `http://127.0.0.1:${ports.gateways[copy]}${mount}${path}`;

  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(url, { method, headers, body });
    const text = await response.text();
    if (response.ok) return text;

    const failure = `${method} ${path} has failed with ${response.status}: ${text.trim()}`;
    if (response.status !== 503 || attempt === maxAttempts) throw new Error(failure);
    progress(`${failure}. Repeating it`);
  }
}

/** Starts the processes one after another, so that they do not compete for the processor's caches. */
async function startAll(all: readonly Installation[], sources: readonly Installation[] = []): Promise<Runtime[]> {
  const runtimes: Runtime[] = [];
  for (const [at, installation] of all.entries()) runtimes.push(await installation.start(sources[at]));
  return runtimes;
}

async function killAll(runtimes: readonly Runtime[]): Promise<void> {
  await Promise.all(runtimes.map(async (runtime) => runtime.kill()));
}

/** Stores an API token, an instance and a decision. @returns the token's secret. */
async function storeData(site: Site, subject: Subject, installations: readonly Installation[]): Promise<string> {
  const runtimes = await startAll(installations);
  const write = async (method: string, path: string, body: object): Promise<string> =>
    send(site, subject, 0, { method, path, body: JSON.stringify(body) }, rootToken);

  const rules = ["services", "decisions"].map((on) => ({ ns: "default", on, may: ["read", "write"] }));
  const created = await write("POST", "/tokens", { name: "app", rules });
  await write("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 8080, ttl: 3_600 });
  await write("PUT", "/decisions/old", { value: "old" });

  await pause(settlingMs);
  await killAll(runtimes);
  // The minimal app has no tokens.
  return (JSON.parse(created) as { readonly secret?: string }).secret ?? rootToken;
}

/** Starts the installations, and measures the load of one copy. @param empty has as many copies of a Worker without code. */
async function load(
  empty: Installation,
  installations: readonly Installation[],
  sources: readonly Installation[] = [],
): Promise<{ readonly runtimes: readonly Runtime[]; readonly loadMs: number }> {
  const emptyRuntime = await empty.start();
  const emptyMs = emptyRuntime.cpuMs();
  await emptyRuntime.kill();

  const runtimes = await startAll(installations, sources);
  return { runtimes, loadMs: (median(runtimes.map((runtime) => runtime.cpuMs())) - emptyMs) / copies };
}

/** @returns a function that measures only the load, in milliseconds. */
export function prepareLoads(site: Site, subject: Subject, empty: Installation): Turn<number> {
  const installations = processNames.map((name) => new Installation(site, subject, name, copies));
  return async () => {
    const { runtimes, loadMs } = await load(empty, installations);
    await killAll(runtimes);
    return loadMs;
  };
}

/** @returns a function that measures one round. */
export async function prepareRounds(site: Site, subject: Subject, empty: Installation): Promise<Turn<Sample>> {
  const sources = processNames.map((name) => new Installation(site, subject, name, 1));
  const installations = processNames.map((name) => new Installation(site, subject, name, copies));
  const token = await storeData(site, subject, sources);

  return async () => {
    const { runtimes, loadMs } = await load(empty, installations, sources);
    for (const kind of kinds) await send(site, subject, 0, calls[kind], token);

    const firstMs: Record<Kind, readonly number[]> = { proposal: [], lookup: [], time: [] };
    for (const [at, kind] of kinds.entries()) {
      const before = await cpuMsWhenIdle(runtimes);
      await send(site, subject, at + 1, calls[kind], token);
      const after = await cpuMsWhenIdle(runtimes);
      firstMs[kind] = roles.map((_, role) => (after[role] ?? Number.NaN) - (before[role] ?? Number.NaN));
    }

    await killAll(runtimes);
    return { loadMs, firstMs };
  };
}
