/**
 * Deletes a namespace under proposals, writes, crashes, lost messages and changes of regions. These gateways do not
 * remember tombstones, so only the objects protect the name. `SYNOD_SEED` sets the first seed, and `SYNOD_SIM_SEEDS`
 * their number.
 */
import { expect, it } from "vitest";
import { seededRandom, type Random } from "../../src/support/random.ts";
import { locationHints } from "../../workers/config.ts";
import { firstSeed } from "../support/seed.ts";
import { deleteNamespace, holdersOf } from "../unit/workers/features/namespaces/deletion.ts";
import {
  elsewhere,
  first,
  five,
  initialized,
  load,
  type Deployment,
  type Gateway,
  type Result,
} from "../unit/workers/features/regions/deployment.ts";

const seeds = Array.from({ length: Number(process.env["SYNOD_SIM_SEEDS"] ?? 12) }, (_, at) => firstSeed + at);
const marker = "tenant-data";
const checks = [{ kind: "tcp", id: "up", host: "127.0.0.1", port: 80, interval: 5 }];
const regions = [...first, ...elsewhere];
const faultPhaseMs = 40_000;

class Dice {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] ?? expect.fail("nothing to pick");
  }
}

async function injectFaults(deployment: Deployment, dice: Dice): Promise<void> {
  const lossPercent = dice.pick([0, 1, 3]);
  deployment.fate = () => (dice.below(100) < lossPercent ? dice.pick(["lost", "reply-lost"] as const) : dice.below(80));
  deployment.crashesInErasure = () => dice.below(20) === 0;
  for (const end = deployment.now + faultPhaseMs; deployment.now < end;) {
    await deployment.sleep(dice.below(5_000));
    const region = dice.pick(regions);
    deployment.restart(region);
    deployment.down.add(region);
    await deployment.sleep(dice.below(1_000));
    deployment.down.clear();
  }
  deployment.fate = () => 0;
  deployment.crashesInErasure = () => false;
}

/** The operator may abandon one change for another. */
async function changeRegions(gateway: Gateway, dice: Dice): Promise<Result> {
  const { epoch } = (await gateway.start("GET /regions")).json;
  return gateway.start("POST /regions", { regions: dice.pick([first, five, elsewhere]), epoch });
}

async function deleteUntilDone(deployment: Deployment, homes: () => string): Promise<void> {
  const statuses: number[] = [];
  for (const end = deployment.now + 5 * faultPhaseMs; statuses.at(-1) !== 200 && deployment.now < end;)
    statuses.push((await deleteNamespace(deployment.gateway(homes()))).status);
  expect(statuses.at(-1), "the deletion ends").toBe(200);
}

function expectOneValueEach(proposals: readonly Result[]): void {
  const answers = proposals.filter(({ status }) => status < 300).map(({ json }) => json);
  for (const [id, same] of Map.groupBy(answers, (one) => String(one["id"])))
    expect([...new Set(same.map(({ value }) => value))], `the decision ${id} has a second value`).toHaveLength(1);
}

it.each(seeds)(
  "[F12] a deletion leaves no data, and no decision gets a second value, with the seed %d",
  async (seed) => {
    const dice = new Dice(seed);
    const { deployment, gateway } = await initialized({ seed });
    const proposals = [await gateway.must("PUT /decisions/d0", marker)];
    await gateway.must(`PUT /services/web/${marker}`, { address: "127.0.0.1", port: 80, ttl: 600, checks });
    expect(holdersOf(deployment, marker)).not.toEqual([]);

    const faults = injectFaults(deployment, dice);
    const anyGateway = (): Gateway => dice.pick([gateway, deployment.gateway(dice.pick(regions))]);
    const proposers = ["a", "b", "c"].map((name) =>
      load(deployment, async (count) => anyGateway().start(`PUT /decisions/d${count}`, `${marker}-${name}`), 300),
    );
    const stopWriter = load(deployment, async (count) => anyGateway().start(`PUT /kv/k${count}`, marker), 500);
    const stopOperator = load(deployment, async () => changeRegions(anyGateway(), dice), 500);
    await deployment.pass(dice.below(8_000));
    await deleteUntilDone(deployment, () => dice.pick(regions));
    const holders = holdersOf(deployment, marker);

    for (const stop of proposers) proposals.push(...(await stop()));
    await stopWriter();
    await stopOperator();
    await deployment.until(faults);
    for (const list of [first, elsewhere, ["sam", "afr", "me"]])
      proposals.push(await deployment.gateway(dice.pick(list), list.join()).send("PUT /decisions/d0", "second"));
    expectOneValueEach(proposals);
    expect([...holders, ...holdersOf(deployment, marker)], "objects that still have data").toEqual([]);
    expect(
      locationHints.flatMap((region) => deployment.alarmsIn(region)).filter((name) => name.includes(" n/")),
    ).toEqual([]);
  },
);

it("[F12] a deletion finds the acceptors of all changes, although each object crashes in its first erasure", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /decisions/d", marker);
  for (const list of [elsewhere, first, elsewhere]) await gateway.change(list);
  let erasures = 0;
  deployment.crashesInErasure = () => (erasures += 1) % 2 === 1;
  await deleteUntilDone(deployment, () => "wnam");
  expect(holdersOf(deployment, marker), "objects that still have data").toEqual([]);
});
