/** One seeded day of the shop, in a simulated cluster with the production store, gateway, pusher and library. */
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { replace, useVirtualGlobals } from "../library/globals.ts";
import { useVirtualIntervals } from "../trouble/watched-process.ts";
import { configureQueues, define, drafts, sagaOfGuide, startServer, startWorkers } from "./app.ts";
import { withItems, withMail, workflow } from "./app.ts";
import { itemKinds, Outside } from "./outside.ts";
import { itemsOf, Operator, shop, type Order } from "./people.ts";
import { Town, type Program } from "./town.ts";

const customers = 24;
const faultsMs = 100_000;
const longestMs = 1_000_000;

/** @returns how often each kind of event has happened. @throws if an order ends wrongly. */
export async function runShop(seed: number, isPushed: boolean): Promise<Readonly<Record<string, number>>> {
  const town = new Town(seed);
  const { world, rng } = town;
  const outside = new Outside(town);
  const saga = withMail(withItems(await sagaOfGuide(outside), outside, rng.pick([1, 2])), town);
  const orders: Order[] = Array.from({ length: customers }, (_, number) => ({
    number,
    items: itemsOf(town),
    ...(rng.chance(0.3) && { deadline: rng.whole(1, 15) }),
  }));
  const operator = new Operator(town, orders);

  using globals = new DisposableStack();
  globals.defer(useVirtualGlobals((error) => world.fail(error)));
  globals.defer(useVirtualIntervals());
  globals.defer(digestAtOnce());
  globals.defer(drawUuids(seed));
  globals.defer(replace(console, "error", (line: unknown) => operator.read(String(line))));

  const passUntil = async (isOver: () => boolean): Promise<void> => {
    while (!isOver()) {
      if (world.now - world.began > longestMs) throw new Error("[liveness] the orders do not end");
      await world.run(1_000);
    }
  };
  const play = async (name: string, main: (program: Program) => Promise<unknown>): Promise<void> => {
    let isOver = false;
    town.start(name, async (program) => {
      await main(program);
      isOver = true;
    });
    await passUntil(() => isOver);
  };

  configureQueues(town, saga, isPushed);
  await play("developer", async ({ synod }) => define(town, synod, saga, drafts[seed % drafts.length] ?? {}));
  if (isPushed) globals.defer(replace(globalThis, "fetch", startServer(town, saga)));
  else startWorkers(town, saga);

  town.start("monitor", async (program) => operator.watchAttention(program));
  world.after(faultsMs, () => town.heal());
  world.after(faultsMs / 2, () => operator.checkFailedRuns());
  await play("customers", async (program) => Promise.all(orders.map(async (order) => shop(town, program, order))));
  await passUntil(() => !town.hasFaults && operator.busy === 0);
  await play("evening", awaitRuns);
  operator.checkFailedRuns();
  await passUntil(() => operator.busy === 0);
  await play("auditor", async () => Promise.all(orders.map(async (order) => audit(town, outside, order))));
  return world.counts;
}

async function awaitRuns({ synod }: Program): Promise<void> {
  for (const { id } of await Array.fromAsync(synod.workflow(workflow).runs())) await synod.run(id).ended();
}

async function audit({ world }: Town, outside: Outside, { number, items, run, isCancelled }: Order): Promise<void> {
  const { state, error = "" } = (await run?.ended()) ?? {};
  const { isPaid, isShipped } = outside.stateOf(number);
  const order = `the order ${number}, whose run is ${state},`;
  if (isShipped && !isPaid) throw new Error(`[bank] ${order} is shipped and not paid`);
  if (isPaid && !isShipped) throw new Error(`[bank] ${order} stays charged`);
  if (isShipped && isCancelled === true) throw new Error(`[bank] ${order} was cancelled, and is shipped`);
  if (isShipped !== (state === "done")) throw new Error(`[bank] ${order} is ${isShipped ? "" : "not "}shipped`);
  if (error.startsWith("step confirm")) throw new Error(`[bank] ${order} was refunded for a wrong option: ${error}`);
  for (const item of items) {
    const isReserved = outside.isReserved(number, item);
    if (isShipped && !isReserved) throw new Error(`[bank] ${order} is shipped without its item ${item}`);
    if (isShipped || !isReserved) continue;
    if (!item.endsWith(itemKinds.stuck)) throw new Error(`[bank] ${order} keeps its item ${item} reserved`);
    if (!error.includes("clean-up is incomplete")) throw new Error(`[bank] ${order} hides its stuck item ${item}`);
    world.count("item-stuck");
  }
  world.count(`order-${state}`);
  if (error.includes("deadline")) world.count("deadline-passed");
}
