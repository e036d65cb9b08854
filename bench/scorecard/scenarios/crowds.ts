/** Many proposals for the same ids: sales, and a few rivals in distant cities. */
import type { Synod } from "../../../src/client/index.ts";
import { startProgram } from "../../../test/sim/gray/library.ts";
import { calls, home, QuietApp, type TimedAnswer } from "../../../test/sim/gray/quiet-app.ts";
import { deployForSale, runSale, runVisits, type Sale } from "../../../test/sim/gray/sale.ts";
import type { GatewayNode } from "../../../test/sim/nodes/gateway-node.ts";
import type { City } from "../../../test/support/cities.ts";
import type { Figures } from "../comparison.ts";
import { mean } from "../statistics.ts";
import { withLibrary, type Scenario, type Scenarios } from "./scenario.ts";

function figuresOf(answers: readonly TimedAnswer[]): Figures {
  const times = answers.map(({ tookMs }) => tookMs);
  const failures = answers.filter(({ status }) => status >= 300).length;
  return { "mean ms": mean(times), "longest ms": Math.max(...times), failures };
}

/** A tenth of 2,000 visitors in a second, at objects that are ten times slower. */
function saleOf(sale: Omit<Sale, "visitors">): Scenario {
  const scale = 10;
  const visitors = 2_000 / scale;
  return async (seed) => {
    const app = await deployForSale(scale, seed);
    const { queues } = app.cluster;
    const callsBefore = queues.calls;
    const answers = await runSale(app, { ...sale, visitors });
    return { ...figuresOf(answers), "calls for each": (queues.calls - callsBefore) / visitors };
  };
}

/** 3,000 visitors in a second are too many for one namespace, so the library must repeat their calls. */
const overload: Scenario = async (seed) => {
  const scale = 50;
  const app = await deployForSale(scale, seed);
  const { world, token } = app;
  let failures = 0;
  const msOfVisit = async (gateway: GatewayNode, visitor: number): Promise<number> => {
    const { promise, resolve } = Promise.withResolvers<number>();
    const sentAt = world.now;
    const main = async (synod: Synod): Promise<void> => {
      await synod.decide("seat", `visitor ${visitor}`).catch(() => (failures += 1));
      resolve(world.now - sentAt);
    };
    startProgram(app, home, main, { gateway, seed: visitor, token: token.secret, timeout: 300 });
    return promise;
  };

  const times = await withLibrary(world, async () => runVisits(app, 3_000 / scale, msOfVisit));
  return { "mean ms": mean(times), failures };
};

/** Each gateway proposes another value for the id, at the same moment. */
async function race(app: QuietApp, id: string, gateways: readonly GatewayNode[]): Promise<readonly TimedAnswer[]> {
  const propose = async (gateway: GatewayNode, rival: number): Promise<TimedAnswer> =>
    app.ask({ ...calls.proposal, path: `/decisions/${id}`, body: `rival ${rival}`, isLocal: true }, gateway);
  return app.finish(async () => Promise.all(gateways.map(propose)));
}

const rivalsAtNewGateways: Scenario = async (seed) => {
  const app = await QuietApp.deployed(seed, "cities");
  const cities: readonly City[] = ["Virginia", "London", "Tokyo", "San Jose", "Sydney"];

  const answers: TimedAnswer[] = [];
  for (let id = 0; id < 6; id += 1) {
    const gateways = cities.map((city) => app.newGatewayIn(city));
    answers.push(...(await race(app, `d${id}`, gateways)));
  }
  return figuresOf(answers);
};

const rivalsBesideHang: Scenario = async (seed) => {
  const app = await QuietApp.deployed(seed, "cities");
  const cities: readonly City[] = ["San Jose", "London", "Tokyo"];
  const gateways = cities.map((city) => app.newGatewayIn(city));
  await race(app, "first", gateways);

  // Each gateway notices the hang before the measurement.
  app.hangRegion(home);
  for (const [at, gateway] of gateways.entries()) await race(app, `alone-${at}`, [gateway]);
  await app.world.run(5_000);

  const answers: TimedAnswer[] = [];
  for (let id = 0; id < 8; id += 1) answers.push(...(await race(app, `d${id}`, gateways)));
  return figuresOf(answers);
};

export const crowdScenarios: Scenarios = {
  "crowd, an overload with the library's retries": overload,
  "crowd, a sale of 10 ids with an API token": saleOf({ ids: 10, isLocal: false }),
  "crowd, a sale of 1 id through local": saleOf({ ids: 1, isLocal: true }),
  "crowd, five rivals at new gateways": rivalsAtNewGateways,
  "crowd, three rivals while a region hangs": rivalsBesideHang,
};
