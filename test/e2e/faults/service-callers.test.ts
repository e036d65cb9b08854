/**
 * Callers of a service notice no crash, no deployment and no lost region. Real servers on the loopback interface get
 * steady requests through `service.fetch`, while they or the regions of a real cluster fail.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Synod, type Fetch, type ServiceOptions } from "../../../src/client/index.ts";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { urlOf } from "../../support/processes/gateway.ts";

/** The timeout of each attempt at an instance, in seconds. On a busy machine, a healthy one can need more than 1 s. */
const timeout = 2;
const tickMs = 40;
/**
 * A caller begins only this many calls before its first response. They all wait for the first lookup, and then connect
 * at once. The instances run in this process too, so after a slow lookup hundreds of calls would make healthy ones late.
 */
const firstCalls = 5;
let cluster: Cluster;
const undo: (() => void)[] = [];

/** The time that the machine has cost: late ticks of this process, and lookups that Synod has answered or must answer. */
let machineMs = 0;

const timedFetch: Fetch = async (url, init) => {
  const began = performance.now();
  const response = await fetch(url, init).catch((error: unknown) => {
    // This lookup needs no majority. The library abandons it after 6 s, and sends it again.
    if (url.endsWith("consistency=local")) machineMs += performance.now() - began;
    throw error;
  });
  if (response.ok) machineMs += performance.now() - began;
  return response;
};

function client(options: { readonly fetch?: Fetch } = {}): Synod {
  const synod = new Synod(urlOf(cluster, "wnam"), { timeout: 60, ...options });
  undo.push(() => synod.close());
  return synod;
}

beforeAll(async () => {
  cluster = await startCluster({ links: false });
  await client().put("founded", "yes");
  let last = performance.now();
  const ticking = setInterval(() => {
    machineMs += Math.max(0, performance.now() - last - tickMs);
    last = performance.now();
  }, tickMs);
  undo.push(() => clearInterval(ticking));
});
afterAll(async () => {
  for (const step of undo) step();
  await cluster.stop();
});

/** Starts a server and registers it. Its ttl outlasts the test, so only the callers can notice its failure. */
async function startInstance(service: string, region = "wnam") {
  let hangs = false;
  const server = createServer((_request, response) => {
    if (!hangs) response.end(String(port));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const synod = client();
  const fields = { instance: `${service}-${port}`, address: "127.0.0.1", port, region, ttl: 900 };
  const registration = await synod.register(service, fields);
  const kill = (): void => {
    synod.close();
    server.close().closeAllConnections();
  };
  undo.push(kill);
  const drain = async (): Promise<void> => void (await registration.drain(), server.close());
  return { port, kill, hang: () => void (hangs = true), drain };
}

type Started = Awaited<ReturnType<typeof startInstance>>;

const startMany = async (count: number, service: string, region?: string): Promise<readonly Started[]> =>
  Promise.all(Array.from({ length: count }, async () => startInstance(service, region)));

/** Begins a call at each punctual tick, whether or not the earlier ones have ended. */
function startCaller(service: string, options: ServiceOptions = {}) {
  const synod = client({ fetch: timedFetch });
  const calls: Promise<void>[] = [];
  const [faults, responders] = [[] as string[], [] as number[]];
  let longestMs = 0;
  const call = async (): Promise<void> => {
    const [began, machineBefore] = [performance.now(), machineMs];
    const response = await synod.service(service, options).fetch("/", { timeout });
    responders.push(Number(await response.text()));
    const tookMs = performance.now() - began;
    longestMs = Math.max(longestMs, tookMs);
    // The next tick notes a stall that has just ended.
    await sleep(2 * tickMs);
    if (tookMs - (machineMs - machineBefore) > timeout * 1000 + 1000) faults.push(`a call took ${tookMs} ms`);
  };
  let lastTick = performance.now();
  const calling = setInterval(() => {
    // A late tick shows that this process is behind. Further calls would delay its healthy instances beyond the timeout.
    const isBehind = performance.now() - lastTick > 1.5 * tickMs;
    lastTick = performance.now();
    if (isBehind) return;
    if (responders.length === 0 && calls.length >= firstCalls) return;
    calls.push(call().catch((error) => void faults.push(String(error))));
  }, tickMs);
  undo.push(() => clearInterval(calling));
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds() && faults.length === 0) await sleep(tickMs);
  };
  return {
    /** Waits for this number of further responses. */
    async progress(count: number): Promise<void> {
      const wanted = responders.length + count;
      await until(() => responders.length >= wanted);
    },
    reach: async (...some: readonly Started[]) => until(() => some.every(({ port }) => responders.includes(port))),
    async end(): Promise<readonly string[]> {
      clearInterval(calling);
      await Promise.all(calls);
      console.log(`${service}: ${calls.length} calls, ${faults.length} faults, longest ${longestMs.toFixed(0)} ms`);
      return faults;
    },
  };
}

describe.concurrent("[S18] no call fails or takes longer than a timeout and a second", () => {
  it.for(["kill", "hang"] as const)("if one of three instances gets a %s", async (fault, context) => {
    const instances = await startMany(3, `one-${fault}`);
    const caller = startCaller(`one-${fault}`);
    await caller.reach(...instances);
    instances[0]?.[fault]();
    await caller.progress(120);
    context.expect(await caller.end()).toEqual([]);
  });

  it("if all instances are replaced one by one", async (context) => {
    const old = await startMany(2, "replaced");
    const caller = startCaller("replaced");
    await caller.reach(...old);
    for (const instance of old) {
      await startInstance("replaced");
      await instance.drain();
    }
    await caller.progress(20);
    context.expect(await caller.end()).toEqual([]);
  });

  it.for([
    ["kill", "near"],
    ["hang", "near"],
    ["kill", "failover"],
    ["hang", "failover"],
  ] as const)("if all ten instances of the caller's region get a %s, with %s", async ([fault, option], context) => {
    const service = `region-${fault}-${option}`;
    const [near, far] = [await startMany(10, service), await startMany(3, service, "weur")];
    const caller = startCaller(service, option === "near" ? { near: "wnam" } : { near: "wnam", failover: ["weur"] });
    await caller.progress(20);
    for (const instance of near) instance[fault]();
    await caller.reach(...far);
    await caller.progress(100);
    context.expect(await caller.end()).toEqual([]);
  });
});

it("[S16] nor if Synod loses its majority, also for a client that starts then", async () => {
  const instances = await startMany(3, "alone");
  const running = startCaller("alone");
  await running.reach(...instances);
  await Promise.all([cluster.kill("enam", "SIGKILL"), cluster.kill("weur", "SIGKILL")]);
  const starting = startCaller("alone");
  await starting.reach(...instances);
  instances[0]?.kill();
  await Promise.all([running.progress(150), starting.progress(150)]);
  expect([await running.end(), await starting.end()]).toEqual([[], []]);
});
