/** Runs `deployed-app.ts` in the real runtime for the tests of a suite. */
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";

const entry = fileURLToPath(new URL("../../support/strict/worker/deployed-app.ts", import.meta.url));
const frankfurt = { latitude: "50.11", longitude: "8.68", continent: "EU", colo: "FRA" };

/** The names under which Synod reaches the handlers: as an export, and through a service binding. */
export const sources = ["Jobs", "SYNOD_JOBS"] as const;

export interface App {
  readonly logged: readonly string[];
  /** The arguments of each call of the console. Needs `keepsLogs`. */
  keptLogs(): Promise<unknown>;
  /** The address of Synod's API. All requests come from Frankfurt. */
  url(): string;
  client(namespace: string): Synod;
  /** Requests one of the app's own routes. */
  ask(path: string): Promise<unknown>;
}

/** Receives the app's logs as JSON, as Cloudflare does for a Worker with `observability`. */
const logKeeper = {
  name: "logs",
  modules: true,
  script: `const kept = [];
    export default {
      tail: (events) => void kept.push(...events.flatMap(({ logs }) => logs.map(({ message }) => message))),
      fetch: () => Response.json(kept),
    };`,
};

export function useApp(source: (typeof sources)[number], { keepsLogs = false, compatibility = {} } = {}): App {
  let miniflare: Miniflare;
  let origin: string;
  const logged: string[] = [];
  beforeAll(async () => {
    const serviceBindings = { SYNOD: "app", SYNOD_JOBS: { name: "app", entrypoint: "Jobs" } };
    const isSeparate = source === "SYNOD_JOBS";
    const worker = await workerOf("app", entry, isSeparate);
    const app = {
      ...worker,
      ...compatibility,
      bindings: { ...worker.bindings, SYNOD_CHECK_PRIVATE: "true", SYNOD_CHECK_ADDRESSES: "true" },
      durableObjects,
      ...(isSeparate && { serviceBindings }),
      ...(keepsLogs && { tails: [logKeeper.name] }),
    };
    const workers = keepsLogs ? [app, { ...logKeeper, compatibilityDate: app.compatibilityDate }] : [app];
    miniflare = new Miniflare({
      ...convertV4MiniflareOptions({ workers, host: "127.0.0.1", port: 0, cf: frankfurt }),
      handleStructuredLogs: ({ message }) => void logged.push(message),
      telemetry: { enabled: false },
    });
    ({ origin } = await miniflare.ready);
  });
  afterAll(async () => miniflare.dispose());
  return {
    logged,
    keptLogs: async () => (await (await miniflare.getWorker(logKeeper.name)).fetch("http://127.0.0.1/")).json(),
    url: () => `${origin}/synod`,
    client: (namespace) => new Synod(`${origin}/synod`, { token, namespace, timeout: 120 }),
    ask: async (path) => (await fetch(origin + path)).json(),
  };
}
