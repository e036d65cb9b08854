/** Runs one drill with one version of the library, in virtual time, and counts what its program notices. */
import type { Service, Synod, SynodOptions } from "../../../src/client/index.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { ClientProcess } from "../library/client-process.ts";
import { replace, useVirtualGlobals } from "../library/globals.ts";
import { World } from "../world.ts";
import { none, type Fault } from "./faults.ts";
import { fetchOf, regionHeader, synodUrl, type Instance } from "./servers.ts";

/**
 * - `failed`: calls that throw, or get an error from an instance.
 * - `slow`: calls without a success within 1 s. It includes the failed ones, so that failing early is no gain.
 * - `far`: calls that an instance in another region answers.
 * - `requests`: all requests, to Synod and to instances.
 */
export const countNames = ["failed", "slow", "far", "requests"] as const;
export type Counts = Record<(typeof countNames)[number], number>;

/** @param at the number of the call. */
export type Call = (client: { readonly synod: Synod; readonly service: Service }, at: number) => Promise<unknown>;

export interface Drill {
  readonly call: Call;
  /** When each call begins, in ms. No call waits for an earlier one. */
  readonly load: readonly number[];
  /** Earlier calls, of which only the requests count. */
  readonly before?: readonly number[];
  readonly options?: SynodOptions;
  readonly fault?: Fault;
  readonly instances?: readonly Instance[];
}

const slowMs = 1_000;
const longestDrillMs = 300_000;

export async function runDrill(Library: typeof Synod, drill: Drill, seed: number): Promise<Counts> {
  const { call, load, before = [], options, fault = none, instances = [] } = drill;
  const world = new World(seed);
  const process = new ClientProcess(world, "program", new RandomStream(seed));
  const counts: Counts = { failed: 0, slow: 0, far: 0, requests: 0 };
  let unfinished = load.length;

  const count = async (calling: Promise<unknown>): Promise<void> => {
    const began = world.now;
    const result = await calling.catch(() => "failed");
    const response = result instanceof Response ? result : undefined;
    const hasFailed = result === "failed" || response?.ok === false;
    if (hasFailed) counts.failed += 1;
    if (hasFailed || world.now - began > slowMs) counts.slow += 1;
    if (response?.headers.get(regionHeader) === "far") counts.far += 1;
    unfinished -= 1;
  };

  const send = fetchOf(process, fault(world), instances);
  const restoreFetch = replace(globalThis, "fetch", async (url: string, init: RequestInit) => {
    counts.requests += 1;
    return send(url, init);
  });
  const restoreGlobals = useVirtualGlobals((error) => world.fail(error));
  try {
    // A library remembers instances beyond one client, so each run needs an API token of its own.
    const synod = process.enter(() => new Library(synodUrl, { ...options, token: crypto.randomUUID() }));
    const client = { synod, service: synod.service("shop") };
    for (const [at, ms] of before.entries()) process.receive(ms, () => void call(client, at).catch(() => undefined));
    for (const [ms, together] of Map.groupBy(load.keys(), (at) => load[at] ?? 0)) {
      process.receive(ms, () => together.forEach((at) => void count(call(client, at))));
    }
    await world.run(longestDrillMs);
    if (unfinished > 0) throw new Error(`${unfinished} calls have not ended`);
    return counts;
  } finally {
    restoreGlobals();
    restoreFetch();
  }
}
