/** An app whose tokens are slow, and the test of a program that holds everything meanwhile. */
import { describe, expect, it, onTestFinished } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { startProgram } from "./library.ts";
import { calls, home, QuietApp } from "./quiet-app.ts";

export const far = "weur";

/** The app's token may also add jobs, and work on them. */
export async function deployed(): Promise<QuietApp> {
  const app = await QuietApp.deployed();
  onTestFinished(useVirtualGlobals((error) => app.world.fail(error)));
  const rules = [
    ...["keys", "services", "locks"].map((on) => ({ ns: "default", on, may: ["read", "write"] })),
    { ns: "default", on: "jobs", may: ["add", "work"] },
  ];
  app.token = await app.finish(async () => app.send(home, "POST /tokens", { name: "worker", rules }));
  return app;
}

/** The acceptors of `_system` answer this late, until the returned function is called. */
export function delayTokenAcceptors({ system, world }: QuietApp, lateMs: number): () => void {
  let isSlow = true;
  for (const acceptor of system.acceptors.values()) {
    const receive = acceptor.receive.bind(acceptor);
    acceptor.receive = (message, answer) =>
      receive(message, (reply) => world.after(isSlow ? lateMs : 0, () => answer(reply)));
  }
  return () => void (isSlow = false);
}

export const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

/** Takes one of everything that needs renewals. One of the two jobs reports progress every second. */
async function holdEverything(synod: Synod, held: string[], lost: string[]): Promise<void> {
  const watch = (name: string, signal: AbortSignal): void => {
    held.push(name);
    signal.addEventListener("abort", () => lost.push(name));
  };
  watch("lock", (await synod.lock("l")).signal);
  watch("leadership", (await synod.stand("e", { value: "v" })).signal);

  const onState = (state: string): void => void lost.push(`registration ${state}`);
  await synod.register("api", { instance: "api-1", address: "127.0.0.1", port: 80, onState });
  held.push("registration");

  for (const name of ["job with progress", "plain job"]) await synod.enqueue("q", name);
  synod.work("q", { concurrency: 2, sigterm: false, onError: () => undefined }, async ({ data, signal, progress }) => {
    watch(String(data), signal);
    for (let seconds = 1; ; seconds += 1) {
      await sleep(1_000);
      if (data === "job with progress") progress(0.5, seconds);
    }
  });
}

/** Sends each request to a new gateway. */
function newGateways(newGateway: () => GatewayNode): GatewayNode {
  const fetch: GatewayNode["fetch"] = (...request) => newGateway().fetch(...request);
  return Object.assign(newGateway(), { fetch });
}

const ways = [
  ["one gateway beside a region", (app: QuietApp) => app.newGateway(far)],
  ["one gateway in London", (app: QuietApp) => app.newGatewayIn("London")],
  ["one gateway in Sydney", (app: QuietApp) => app.newGatewayIn("Sydney")],
  ["new gateways beside a region", (app: QuietApp) => newGateways(() => app.newGateway(far))],
  ["new gateways in London", (app: QuietApp) => newGateways(() => app.newGatewayIn("London"))],
  ["new gateways in Sydney", (app: QuietApp) => newGateways(() => app.newGatewayIn("Sydney"))],
] as const;

/** The gate has both kinds of gateway and both delays, in the farthest city. */
const isInGate = (way: string, lateMs: number): boolean =>
  way === (lateMs === 3_000 ? "new gateways in Sydney" : "one gateway in Sydney");

/** Declares the cases of the gate, or all the others. */
export function checkHolding(cases: "gate" | "others"): void {
  for (const [way, gatewayOf] of ways) {
    const delays = [3_000, 60_000].filter((lateMs) => isInGate(way, lateMs) === (cases === "gate"));
    if (delays.length > 0) describe(`through ${way}`, () => checkDelays(gatewayOf, delays));
  }
}

function checkDelays(gatewayOf: (app: QuietApp) => GatewayNode, delays: readonly number[]): void {
  it.each(delays)("[Z12] a program keeps what it holds while tokens are %d ms late", async (lateMs) => {
    const app = await deployed();
    const [held, lost] = [[] as string[], [] as string[]];
    const options = { gateway: gatewayOf(app), token: app.token.secret };
    startProgram(app, far, async (synod) => holdEverything(synod, held, lost), options);
    await app.world.run(15_000);
    expect(held).toHaveLength(5);

    const recover = delayTokenAcceptors(app, lateMs);
    await app.world.run(90_000);
    const read = async <Body>(path: string): Promise<Body> => app.finish(async () => app.send(home, `GET ${path}`));
    const { instances } = await read<{ instances: object[] }>("/services/api");
    expect({ lost, instances: instances.length }, "[Z12] what the program has lost").toEqual({
      lost: [],
      instances: 1,
    });
    const put = await app.finish(async () => app.ask(calls.put));
    expect(put.status, "the token is not confirmed").toBe(503);

    // The checkpoint counts the seconds, so only one from after the outage is above 100.
    recover();
    await app.world.run(30_000);
    const { jobs } = await read<{ jobs: { id: string }[] }>("/queues/q/jobs?state=running");
    const stored: { attempts: number; checkpoint?: number | null }[] = [];
    for (const { id } of jobs) stored.push(await read(`/jobs/${id}`));
    expect(stored.map(({ attempts }) => attempts)).toEqual([1, 1]);
    expect(Math.max(...stored.map(({ checkpoint }) => checkpoint ?? 0))).toBeGreaterThan(100);
    expect(lost).toEqual([]);
  });
}
