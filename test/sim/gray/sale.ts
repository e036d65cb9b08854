/** A sale: many visitors in all cities propose at nearly the same time. Each reaches a gateway that remembers nothing. */
import { cityNames } from "../../support/cities.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { platformCallMs } from "../swarm.ts";
import { QuietApp, type TimedAnswer } from "./quiet-app.ts";

/** All visitors arrive within this time, in ms. */
const saleMs = 1_000;

export interface Sale {
  readonly visitors: number;
  /** The number of decisions for which the visitors compete. */
  readonly ids: number;
  /** The visitors call through `local`. Otherwise they have an API token. */
  readonly isLocal: boolean;
}

/**
 * Limits the calls of each object.
 * @param scale the objects are so many times slower than Cloudflare's. So that fraction of a crowd waits as long as all would.
 */
export async function deployForSale(scale: number, seed = 1): Promise<QuietApp> {
  const app = await QuietApp.deployed(seed, "cities");
  app.cluster.queues.callMs = scale * platformCallMs;
  return app;
}

/** Starts each visit at a random moment of the sale, at a new gateway in a random city. Lets time pass until all end. */
export async function runVisits<Result>(
  app: QuietApp,
  visitors: number,
  visit: (gateway: GatewayNode, visitor: number) => Promise<Result>,
): Promise<readonly Result[]> {
  const { world, driver } = app;
  const arrive = async (_: unknown, visitor: number): Promise<Result> => {
    await driver.pause(world.between(0, saleMs));
    return visit(app.newGatewayIn(world.pick(cityNames)), visitor);
  };
  return app.finish(async () => Promise.all(Array.from({ length: visitors }, arrive)));
}

/** Each visitor sends one proposal, and does not repeat it. */
export async function runSale(app: QuietApp, { visitors, ids, isLocal }: Sale): Promise<readonly TimedAnswer[]> {
  return runVisits(app, visitors, async (gateway, visitor) =>
    app.ask({ method: "PUT", path: `/decisions/seat-${visitor % ids}`, body: `visitor ${visitor}`, isLocal }, gateway),
  );
}
