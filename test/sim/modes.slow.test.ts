/** Further seeds of `modes.test.ts`. In several modes, every third seed changes the regions. */
import { describe, expect, it } from "vitest";
import { simulate } from "./any-mode.ts";
import { clientFlags, kinds } from "./modes.ts";

describe.each(kinds.filter((kind) => kind !== "restart"))("the simulation of %s", (kind) => {
  it("breaks no rule with the seed 3", async () => {
    expect((await simulate(kind, 3)).events).toBeGreaterThan(0);
  });
});

it.each(["keys", ...clientFlags] as const)("the simulation of %s breaks no rule with the seed 2", async (kind) => {
  expect((await simulate(kind, 2)).events).toBeGreaterThan(0);
});

it("[E22] a replica may use the id of due work again, once its outcome is forgotten", async () => {
  expect((await simulate("registry", 19)).events).toBeGreaterThan(0);
});

it("[L35] a replica answers after a pause of its loads that has begun after the repair", async () => {
  expect((await simulate("keys", 9_140_002)).events).toBeGreaterThan(0);
});
