/**
 * Runs the guide's saga against a model of a bank and a warehouse. Responses are lost, the app crashes, steps are slow and
 * deadlines pass. The warehouse refuses single items, and a deployment has a wrong option.
 * Customers cancel, and an operator follows each advice.
 */
import { expect, it } from "vitest";
import { firstSeed } from "../../support/seed.ts";
import { runShop } from "./run.ts";

/** Each draft of the developer gets one of these seeds. Further ones run only until each kind of event has happened. */
const [leastSeeds, mostSeeds] = [4, 24];

const required = [
  ...["slow", "loses", "hangs", "down", "declines"].map((behaviour) => `service-${behaviour}`),
  ...["cancels", "cleans-up-later", "retries-the-refund"].map((habit) => `customer-${habit}`),
  ...["done", "failed", "cancelled"].map((state) => `order-${state}`),
  ...["log-advises-retry", "log-advises-clean-up", "refusal-names-clean-up", "refusal-advises-new-run"],
  ...["app-crashed", "response-lost", "deadline-passed", "draft-refused", "DELETE-finds-done", "DELETE-finds-nothing"],
  ...["item-stuck", "wrong-option", "attention-names-deployment"],
];

it.for([
  { delivery: "workers", further: [] },
  { delivery: "pushed steps", further: ["push-closed", "proxy-gave-up"] },
])(
  "[J31] [J33] [J99] [J104] [J107] [J110] with $delivery, each order is paid and shipped once, or neither",
  { timeout: 600_000 },
  async ({ delivery, further }) => {
    const missing = new Set([...required, ...further]);
    for (let runs = 0; runs < (missing.size > 0 ? mostSeeds : leastSeeds); runs += 1) {
      const seed = firstSeed + runs;
      const counts = await runShop(seed, delivery === "pushed steps").catch((error: unknown) => {
        throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
      });
      for (const kind of Object.keys(counts)) missing.delete(kind);
    }
    expect([...missing]).toEqual([]);
  },
);
