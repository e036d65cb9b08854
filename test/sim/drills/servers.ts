/**
 * Scripted responses of Synod and of a service's instances. They are the same for every version of the library, so a
 * difference in a drill's counts comes from the library alone.
 */
import type { ClientProcess } from "../library/client-process.ts";
import { Exchange } from "../library/exchange.ts";
import type { Transit } from "./faults.ts";

export const synodUrl = "https://127.0.0.1";
/** The header in which an instance names its region. */
export const regionHeader = "region";

/** Gives the status of an instance's response, or the way in which it fails. */
export type App = (method: string, path: string) => number | "hangs" | "refuses";

export interface Instance {
  readonly region: "near" | "far";
  readonly app: App;
}

const firstPort = 8000;
const instanceMs = 10;
const entry = { status: 200, key: "k", value: "v", createRevision: 2, modRevision: 2, version: 1, revision: 2 };
const decision = { status: 200, value: "v", yours: true, acceptors: [] };
const lock = { name: "l", token: 2, ttl: 15, released: true };
const listed = { address: "127.0.0.1", tags: [], meta: {}, weights: { passing: 1, warning: 1 }, status: "passing" };
const noQuorum = { code: "no-quorum", detail: "no majority", retryable: true, outcome: "not-applied" };
const undecided = { code: "decision-not-found", detail: "undecided", retryable: false };

function resultsFor(body: unknown, list: string, result: object): object {
  const calls = (JSON.parse(body as string) as Record<string, readonly unknown[]>)[list];
  return { results: calls?.map(() => result) };
}

function jsonFor(path: string, { method, body }: RequestInit, instances: readonly Instance[]): object {
  if (path === "/batch") return resultsFor(body, "operations", entry);
  if (path === "/txn") return { succeeded: false, results: [], revision: 2 };
  if (path === "/decisions") return resultsFor(body, "proposals", decision);
  if (path.startsWith("/decisions/")) return method === "GET" ? undecided : decision;
  if (path.startsWith("/locks/")) return lock;
  if (!path.startsWith("/services/")) throw new Error(`the drills have no response to ${method} ${path}`);
  const list = instances.map(({ region }, at) => ({ ...listed, instance: `i${at}`, port: firstPort + at, region }));
  return { instances: list, more: false, index: 1, revision: 1 };
}

/** @returns the `fetch` of the drill's program. */
export function fetchOf(
  process: ClientProcess,
  carry: (transit: Transit) => void,
  instances: readonly Instance[],
): (url: string, init: RequestInit) => Promise<Response> {
  return async (url, init) => {
    const { port, pathname } = new URL(url);
    const exchange = new Exchange(process, init.signal);
    const instance = instances[Number(port) - firstPort];
    const headers = new Headers({ [regionHeader]: instance?.region ?? "" });
    if (instance === undefined) {
      const json = jsonFor(pathname, init, instances);
      carry({
        bytes: (init.body as string | Uint8Array | undefined)?.length ?? 0,
        signal: init.signal,
        answer: (ms) => exchange.respond(ms, { status: json === undecided ? 404 : 200, headers }, JSON.stringify(json)),
        refuse: (ms) => exchange.respond(ms, { status: 503, headers }, JSON.stringify(noQuorum)),
        reset: (ms) => exchange.fail(ms, "ECONNRESET"),
      });
    } else {
      const status = instance.app(init.method ?? "GET", pathname);
      if (status === "refuses") exchange.fail(instanceMs, "ECONNREFUSED");
      else if (status !== "hangs") exchange.respond(instanceMs, { status, headers }, "");
    }
    return exchange.response;
  };
}
