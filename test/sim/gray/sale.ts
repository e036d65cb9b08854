/** A sale: many visitors in all cities propose at nearly the same time. Each usually reaches a gateway that remembers nothing. */
import { cityNames, type City } from "../../support/cities.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { platformCallMs } from "../swarm.ts";
import { calls, QuietApp, type TimedAnswer } from "./quiet-app.ts";

/** All visitors arrive within this time, in ms. */
const saleMs = 1_000;

export interface Sale {
  readonly visitors: number;
  /** The number of decisions for which the visitors compete. */
  readonly ids: number;
  /** The visitors call through `local`. Otherwise they have an API token. */
  readonly isLocal: boolean;
  /** The gateways that the visitors share. Without them, each visitor reaches a new one. */
  readonly gateways?: Gateways | undefined;
}

export type Gateways = ReadonlyMap<City, readonly GatewayNode[]>;

export const newGateways = (app: QuietApp, inEachCity: number): Gateways =>
  new Map(cityNames.map((city) => [city, Array.from({ length: inEachCity }, () => app.newGatewayIn(city))]));

/** Each gateway serves one request with the API token, so that it knows the token. Then `pauseMs` pass. */
export async function introduceToken(app: QuietApp, gateways: Gateways, pauseMs: number): Promise<void> {
  const { queues } = app.cluster;
  const { callMs } = queues;
  // These requests are no part of the sale, so they need not wait for each other.
  queues.callMs = 0;
  const all = [...gateways.values()].flat();
  const answers = await app.finish(async () => Promise.all(all.map(async (one) => app.ask(calls.lookup, one))));
  if (answers.some(({ status }) => status >= 300)) throw new Error("a request before the sale has failed");

  await app.world.run(pauseMs);
  queues.callMs = callMs;
}

/**
 * Limits the calls of each object.
 * @param scale the objects are so many times slower than Cloudflare's. So that fraction of a crowd waits as long as all would.
 */
export async function deployForSale(scale: number, seed = 1, commitMs?: number): Promise<QuietApp> {
  const app = await QuietApp.deployed(seed, "cities", commitMs);
  app.cluster.queues.callMs = scale * platformCallMs;
  return app;
}

/** Starts each visit at a random moment of the sale, at a gateway in a random city. Lets time pass until all end. */
export async function runVisits<Result>(
  app: QuietApp,
  visitors: number,
  visit: (gateway: GatewayNode, visitor: number) => Promise<Result>,
  gateways?: Gateways,
): Promise<readonly Result[]> {
  const { world, driver } = app;
  const arrive = async (_: unknown, visitor: number): Promise<Result> => {
    await driver.pause(world.between(0, saleMs));
    const city = world.pick(cityNames);
    const shared = gateways?.get(city);
    return visit(shared === undefined ? app.newGatewayIn(city) : world.pick(shared), visitor);
  };
  return app.finish(async () => Promise.all(Array.from({ length: visitors }, arrive)));
}

/** Each visitor sends one proposal, and does not repeat it. */
export async function runSale(app: QuietApp, sale: Sale): Promise<readonly TimedAnswer[]> {
  const { visitors, ids, isLocal, gateways } = sale;
  const propose = async (gateway: GatewayNode, visitor: number): Promise<TimedAnswer> =>
    app.ask({ method: "PUT", path: `/decisions/seat-${visitor % ids}`, body: `visitor ${visitor}`, isLocal }, gateway);
  return runVisits(app, visitors, propose, gateways);
}
