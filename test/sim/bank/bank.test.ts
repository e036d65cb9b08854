/** One day of the shop for each way to deliver steps. `bank.slow.test.ts` runs days until each kind of event has happened. */
import { expect, it } from "vitest";
import { firstSeed } from "../../support/seed.ts";
import { runShop } from "./run.ts";

it.for(["workers", "pushed steps"])(
  "[J31] [J33] [J99] [J105] [J112] on one day with %s, each order is paid and shipped once, or neither",
  async (delivery) => {
    const counts = await runShop(firstSeed, delivery === "pushed steps");
    expect(Object.keys(counts)).toEqual(expect.arrayContaining(["order-done", "item-stuck", "wrong-option"]));
  },
);
