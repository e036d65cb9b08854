/**
 * A run in which one writer counts up a key, while readers with an API token reach new gateways in random cities. Links
 * are cut, objects hang and restart, a replica gets old rows back, and the namespace changes its regions.
 */
import { cityNames } from "../../support/cities.ts";
import { home, libraryGet, QuietApp, type Call } from "./quiet-app.ts";

export const plainGet: Call = { method: "GET", path: "/kv/k" };

const regions = ["wnam", "enam", "weur", "apac-se", "oc"];
/** Only a minority of replicas may lose rows (L5). */
const unreliable = "weur";

/** @returns true if the write was acknowledged. */
export async function write(app: QuietApp, body: string): Promise<boolean> {
  return (await app.ask({ ...plainGet, method: "PUT", body, isLocal: true })).status < 300;
}

interface Findings {
  /** Each read that has returned less than was acknowledged before it began. */
  readonly missed: readonly string[];
  /** The messages that have named an early barrier. */
  readonly early: number;
  readonly answered: number;
  readonly hasMoved: boolean;
}

function disturb(app: QuietApp): void {
  const { world, cluster } = app;
  const [region, other] = [world.pick(regions), world.pick(regions)];
  const replica = cluster.replica(region);
  const faults = [
    () => cluster.network.cut(region, other, "objects"),
    () => cluster.network.heal(),
    () => app.hang(region, world.chance(0.5), world.between(100, 2_000)),
    () => replica.restart(),
    () => replica.replace(world.between(100, 2_000)),
    () => cluster.voter(region).restart(),
    () => cluster.replica(unreliable).backUp(),
    () => cluster.replica(unreliable).restore(),
  ];
  world.pick(faults)();
}

export async function readUnderFaults(seed: number, ms: number): Promise<Findings> {
  const app = await QuietApp.deployed(seed, regions);
  const { world, cluster, driver } = app;
  const found = { missed: [] as string[], early: 0, answered: 0, hasMoved: false };
  for (const replica of cluster.replicas.values()) {
    const receive = replica.fromClient.bind(replica);
    replica.fromClient = (message, ...rest) => {
      if (message.includes('"readIndex"')) found.early += 1;
      receive(message, ...rest);
    };
  }

  // A write with an unknown outcome could be applied after a later one. So the revisions are compared, not the values.
  let acknowledged = 0;
  app.repeat(100, async () => {
    const { status, headers } = await app.ask({ ...plainGet, method: "PUT", body: "v", isLocal: true });
    if (status < 300) acknowledged = Number(headers.get("synod-revision"));
  });

  const readOnce = async (): Promise<void> => {
    const [least, city] = [acknowledged, world.pick(cityNames)];
    const { status, text, headers } = await app.ask(world.pick([plainGet, libraryGet]), app.newGatewayIn(city));
    const revision = /"modRevision":(\d+)/.exec(text)?.[1] ?? headers.get("synod-revision");
    if (status >= 500 || (status === 200 && text.includes('"error"'))) return;
    found.answered += 1;
    if (!(Number(revision) >= least)) found.missed.push(`${city} got revision ${revision} after revision ${least}`);
  };
  for (let reader = 0; reader < 3; reader += 1) app.repeat(50, readOnce);

  driver.begin(async () => {
    await driver.pause(world.between(0, ms / 2));
    const change = { regions: regions.slice(1, 4), epoch: 0, id: "moveeast", allowSharedDataCentre: true };
    while (driver.running && !found.hasMoved) {
      const { epoch } = await app.send<{ readonly epoch?: number }>(home, "POST /regions", change);
      found.hasMoved = epoch === 1;
      await driver.pause(500);
    }
  });
  app.repeat(300, async () => disturb(app));

  await world.run(ms);
  return found;
}
