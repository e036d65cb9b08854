/** Registers instances for the tests of lookups. */
import type { Instance, RegisterOptions, Synod } from "../../../src/client/index.ts";

export const idsOf = (found: unknown): readonly string[] =>
  (found as readonly Instance[]).map(({ instance }) => instance);

/** Registers the instance `web-PORT`. */
export const add = async (synod: Synod, port: number, more: Partial<RegisterOptions> = {}) =>
  synod.register("web", { instance: `web-${port}`, address: "127.0.0.1", port, ttl: 3600, region: "wnam", ...more });
