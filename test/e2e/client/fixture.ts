/** What the tests of the client library share: one Synod, and for each test a proxy, a namespace and a client. */
import { afterAll, afterEach, beforeAll, vi } from "vitest";
import { Synod, type SynodOptions } from "../../../src/client/index.ts";
import { servedSynod, type Served } from "../../support/served.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";

let synod: Served | null = null;
let count = 0;
const opened = new Set<{ close: () => void }>();

beforeAll(async () => {
  synod = await servedSynod();
});
afterEach(() => {
  vi.useRealTimers();
  for (const one of opened) one.close();
  opened.clear();
});
afterAll(async () => synod?.stop());

export interface Fixture {
  readonly namespace: string;
  readonly proxy: FaultyProxy;
  /** Reaches Synod through the proxy. */
  readonly client: Synod;
  /** Reaches it directly. */
  readonly other: Synod;
  /** Asks the HTTP API directly. */
  readonly ask: (method: string, path: string, body?: object) => Promise<Readonly<Record<string, unknown>>>;
}

export async function createFixture(options: SynodOptions = {}): Promise<Fixture> {
  const url = synod?.url ?? "";
  count += 1;
  const namespace = `client-${count}`;
  const proxy = await FaultyProxy.start(url);
  const client = new Synod(proxy.url, { namespace, ...options });
  const other = new Synod(url, { namespace });
  for (const one of [client, other, proxy]) opened.add(one);
  const ask: Fixture["ask"] = async (method, path, body) => {
    const headers = { "content-type": "application/json" };
    const init = body === undefined ? { method } : { method, headers, body: JSON.stringify(body) };
    const answer = await fetch(`${url}/ns/${namespace}${path}`, init);
    return (await answer.json()) as Readonly<Record<string, unknown>>;
  };
  return { namespace, proxy, client, other, ask };
}

/** Fakes the clocks and timers of this process. The network stays real. */
export const holdTime = (): unknown =>
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });

/** Advances time until `work` is done. Time stops during requests to Synod, so machine load has no effect. */
export async function passTimeUntil<Result>(proxy: FaultyProxy, work: Promise<Result>): Promise<Result> {
  let isDone = false;
  const end = (): void => {
    isDone = true;
  };
  work.then(end, end);
  while (!isDone) {
    await vi.advanceTimersByTimeAsync(500);
    await seen(() => true);
    await seen(() => isDone || proxy.unanswered === 0);
  }
  return work;
}

const turn = async (): Promise<void> =>
  new Promise((resolve) => {
    setImmediate(resolve);
  });

/** Leaves the processor to the server for a millisecond. A timer would let events pass unchecked meanwhile. */
const rest = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);

/** Processes network events with time stopped, until `isSo` is true and its effects have run. */
export async function seen(isSo: () => boolean): Promise<void> {
  while (!isSo()) {
    rest();
    await turn();
  }
  for (let turns = 0; turns < 50; turns += 1) await turn();
}

export async function allOf<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
