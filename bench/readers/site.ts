/** A simulated gateway and replica that share the budget of one isolate, and the connections of their clients. */
import { Synod } from "../../src/client/index.ts";
import { limits } from "../../src/support/limits.ts";
import { MemoryBudget } from "../../src/support/memory/memory-budget.ts";
import { ClientProcess } from "../../test/sim/library/client-process.ts";
import { useVirtualGlobals } from "../../test/sim/library/globals.ts";
import { Deployment, usualCommitMs } from "../../test/sim/gray/deployment.ts";
import type { GatewayNode } from "../../test/sim/nodes/gateway-node.ts";
import type { World } from "../../test/sim/world.ts";
import { digestAtOnce, responseTo } from "../../test/support/gateway/http.ts";
import { RandomStream } from "../../test/support/random-stream.ts";
import type { RequestContext } from "../../workers/context.ts";
import { Memory } from "../../workers/isolate/memory.ts";

export interface Tally {
  connections: number;
  refusals: number;
  /** The responses that the gateway has aborted. */
  cutOff: number;
}

/** How many ms a client takes for a chunk. @param before the bytes of the response that it has already read. */
export type Pace = (bytes: number, before: number) => number;

export interface Client {
  readonly tally: Tally;
  readonly pace: Pace;
}

const region = "wnam";
export const url = "http://127.0.0.1";
const latencyMs = 10;
/** A case that takes longer is unfinished. */
const caseMs = 300_000;
const decoder = new TextDecoder();

const isRefusal = (chunk: Uint8Array): boolean =>
  decoder.decode(chunk.subarray(0, 1000)).includes('"code":"overloaded"');

export class Site {
  readonly budget = new MemoryBudget(limits.memory.isolateBufferBytes);
  readonly observed: Tally = { connections: 0, refusals: 0, cutOff: 0 };
  readonly others: Tally = { connections: 0, refusals: 0, cutOff: 0 };
  /** Called at `beginSampling`, and then at growing intervals of up to 2 s. */
  onSample = (): void => undefined;
  readonly #world: World;
  readonly #gateway: GatewayNode;
  readonly #process: ClientProcess;
  readonly #memory = new Memory(undefined, undefined, this.budget);

  constructor() {
    const tuning = { memory: this.budget.share("replica", 0), restMs: limits.store.restMs };
    const { world, cluster } = new Deployment([region], 1, usualCommitMs, tuning);
    this.#world = world;
    this.#gateway = cluster.gateway(region);
    this.#process = new ClientProcess(world, "clients", new RandomStream(1));
  }

  get now(): number {
    return this.#world.now;
  }

  /** Lets virtual time pass until `work` has ended. @returns null if it does not end. */
  async run<Result>(work: (site: Site) => Promise<Result>): Promise<Result | null> {
    const restorers = [digestAtOnce(), useVirtualGlobals((error) => this.#world.fail(error))];
    const results: Result[] = [];
    this.#process.receive(0, () => this.background(work(this).then((result) => results.push(result))));

    try {
      for (let ms = 0; results.length === 0 && ms < caseMs; ms += 100) await this.#world.run(100);
      return results[0] ?? null;
    } finally {
      for (const restore of restorers) restore();
    }
  }

  /** An error of `work` ends the run. */
  background(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#world.fail(error));
  }

  async sleep(ms: number): Promise<void> {
    return this.#process.sleep(ms);
  }

  /** Must be called when a case has stored its data. */
  async beginSampling(): Promise<void> {
    // What the set-up still holds must not be part of the first sample.
    await this.sleep(30_000);
    const sample = (afterMs: number): void => {
      this.onSample();
      this.#world.after(afterMs, () => sample(Math.min(1.3 * afterMs, 2_000)));
    };
    sample(10);
  }

  /** Starts a request at the gateway. The request lasts until `ended` settles. */
  async enter(ended: Promise<void>): Promise<RequestContext> {
    await this.sleep(latencyMs);
    return new Promise((resolve) => {
      const work = async (context: RequestContext): Promise<void> => {
        resolve({ ...context, memory: this.#memory });
        return ended;
      };
      this.#gateway.serve(work, () => undefined);
    });
  }

  library(client: Client): Synod {
    return new Synod(url, { fetch: async (address, init) => this.fetch(client, new Request(address, init)) });
  }

  /** The gateway is asked for each chunk of the body only when the client has read the last one. */
  async fetch({ tally, pace }: Client, request: Request): Promise<Response> {
    tally.connections += 1;
    const ended = Promise.withResolvers<void>();
    const context = await this.enter(ended.promise);
    const client = { request, isAudited: false, address: () => null };
    const response = await responseTo({ ...context, client }, request);
    const reader = (response.body as ReadableStream<Uint8Array> | null)?.getReader();
    await this.sleep(latencyMs);

    let readBytes = 0;
    let isCancelled = false;
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      const chunk = await reader?.read().catch((error: unknown) => {
        tally.cutOff += 1;
        throw error;
      });
      if (isCancelled) return;
      if (chunk === undefined || chunk.done) {
        ended.resolve();
        return controller.close();
      }

      if (isRefusal(chunk.value)) tally.refusals += 1;
      await this.sleep(pace(chunk.value.length, readBytes));
      readBytes += chunk.value.length;
      if (!(isCancelled as boolean)) controller.enqueue(chunk.value);
    };
    const cancel = async (): Promise<void> => {
      isCancelled = true;
      ended.resolve();
      await reader?.cancel();
    };
    return new Response(new ReadableStream({ pull, cancel }, { highWaterMark: 0 }), response);
  }
}
