/**
 * Calls at a fixed rate against objects that take one call at a time, as on Cloudflare (`../nodes/call-queues.ts`). No
 * client waits for another, so the load goes on while Synod is slow. `outcomes.ts` then checks what the clients were told.
 *
 * A run is to scale: its objects are `scale` times slower than Cloudflare's, and it has that fraction of the calls and
 * of the gateways. All figures here are those of the full size. The caller must use `digestAtOnce`.
 */
import type { QuietApp } from "../gray/quiet-app.ts";
import { deployForSale } from "../gray/sale.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { clients, type Client, type Ending, type Kind } from "./clients.ts";
import { checkOutcomes } from "./outcomes.ts";

export interface Load {
  readonly kind: Kind;
  readonly perSecond: number;
  readonly client: Client;
  /** The number of lasting gateways. With "new", each request reaches a gateway that remembers nothing. */
  readonly gateways: number | "new";
  /** All objects take no call for this long, from `pauseAtMs` on. */
  readonly pauseMs?: number;
  /** The share of calls to objects that never end. */
  readonly stallShare?: number;
  /** The requests have an API token. Otherwise they come through `local`. */
  readonly hasToken?: boolean;
  /** How long calls begin. The second half is measured. */
  readonly forMs?: number;
  readonly scale?: number;
  /** The mean time until a write is durable. */
  readonly commitMs?: number;
}

export interface LoadResult {
  /** The calls that succeeded in the second half of the load, divided by those that began in it. */
  readonly goodput: number;
  /** The share of all calls that failed in the end. */
  readonly failedShare: number;
  /** The calls that objects got, for each call of a client. */
  readonly callsForEach: number;
  /** The successes a second, in each period of `periodMs`. */
  readonly course: readonly number[];
}

const pauseAtMs = 10_000;
const periodMs = 5_000;

/** @returns a function that chooses the gateway of one request. */
function gatewaysOf(app: QuietApp, count: number | "new", scale: number): () => GatewayNode {
  const { world, cluster } = app;
  const newGateway = (): GatewayNode => app.newGateway(world.pick(cluster.regions));
  if (count === "new") return newGateway;
  const lasting = Array.from({ length: Math.ceil(count / scale) }, newGateway);
  return () => world.pick(lasting);
}

/** @throws {Error} if a client was told something untrue, or if an acknowledged write is lost. */
export async function runLoad(load: Load, seed = 1): Promise<LoadResult> {
  const { kind, perSecond, pauseMs = 0, stallShare = 0, hasToken = false, forMs = 60_000, scale = 20 } = load;
  const app = await deployForSale(scale, seed, load.commitMs);
  const { world, driver } = app;
  const { queues } = app.cluster;
  const gateway = gatewaysOf(app, load.gateways, scale);
  const [began, callsBefore] = [world.now, queues.calls];

  const call = async (number: number): Promise<EndedCall> => {
    const beganMs = world.now - began;
    const id = `load-${seed}-${number}`;
    const ending = await clients[load.client](app, { kind, id, hasToken, gateway, seed: seed * 1_000_000 + number });
    return { id, ending, beganMs, endedMs: world.now - began };
  };
  const offer = async (): Promise<EndedCall[]> => {
    const calls: Promise<EndedCall>[] = [];
    while (world.now < began + forMs) {
      calls.push(call(calls.length));
      await driver.pause(world.between(0, (2_000 * scale) / perSecond));
    }
    return Promise.all(calls);
  };

  queues.stallShare = stallShare;
  if (pauseMs > 0) world.after(pauseAtMs, () => queues.pause(pauseMs));
  const restoreGlobals = useVirtualGlobals((error) => world.fail(error));
  const calls = await app.finish(offer).finally(restoreGlobals);
  const callsForEach = (queues.calls - callsBefore) / calls.length;

  await checkOutcomes(app, kind, calls);
  return { ...figuresOf(calls, forMs, scale), callsForEach };
}

interface EndedCall {
  readonly id: string;
  readonly ending: Ending;
  /** Since the start of the load. */
  readonly beganMs: number;
  readonly endedMs: number;
}

function figuresOf(calls: readonly EndedCall[], forMs: number, scale: number): Omit<LoadResult, "callsForEach"> {
  const successes = calls.filter(({ ending }) => ending === "succeeded");
  const successesIn = (fromMs: number, toMs: number): number =>
    successes.filter(({ endedMs }) => endedMs >= fromMs && endedMs < toMs).length;
  const rateIn = (period: number): number =>
    (successesIn(period * periodMs, (period + 1) * periodMs) * scale * 1_000) / periodMs;

  return {
    goodput: successesIn(forMs / 2, forMs) / calls.filter(({ beganMs }) => beganMs >= forMs / 2).length,
    failedShare: 1 - successes.length / calls.length,
    course: Array.from({ length: Math.floor(forMs / periodMs) }, (_, period) => rateIn(period)),
  };
}
