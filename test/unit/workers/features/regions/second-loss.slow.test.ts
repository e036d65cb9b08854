/** A region loses its storage at each step of the replacement of another one, under load. */
import { expect, it } from "vitest";
import { first, five, initialized, isOfType, load, tripMs, type Gateway } from "./deployment.ts";

const steps = ["mint", "join", "choose", "seal", "inherit", "discard"];

/** weur has lost its storage, and `second` does so when the first messages of this step have arrived. */
async function replaceWithSecondLoss(regions: readonly string[], second: string, step: string) {
  const { deployment, gateway } = await initialized({ regions: regions.join() });
  await gateway.must("PUT /decisions/d", "blue");
  deployment.wipe("weur");
  const stop = load(deployment, async (count) => gateway.start(`PUT /kv/k${count}`, "x"), 400);
  const state = { isLost: false };
  deployment.fate = (call) => {
    if (!state.isLost && isOfType(call, step)) {
      state.isLost = true;
      deployment.after(0.75 * tripMs, () => deployment.wipe(second));
    }
    return 0;
  };
  await deployment.pass(1_000);
  await deployment.gateway("wnam").send("POST /regions", { regions, epoch: 0 });
  await deployment.pass(1_000);
  expect(state.isLost).toBe(true);
  return { deployment, gateway, stop };
}

const keysAt = async (gateway: Gateway): Promise<unknown> =>
  (await gateway.must("GET /kv?prefix=&limit=1000")).json["keys"];

it.each([
  ...steps.map((step) => [first.length, "weur", step] as const),
  ...["choose", "seal"].map((step) => [five.length, "enam", step] as const),
  [first.length, "enam", "discard"] as const,
])(
  "[M9] of %d regions, a loss in %s after `%s` fails no write, and the next command repairs it",
  async (size, second, step) => {
    const regions = five.slice(0, size);
    const { deployment, stop } = await replaceWithSecondLoss(regions, second, step);
    await deployment.gateway(second).change(regions);
    const writes = await stop();
    expect(writes.filter(({ status }) => status >= 300)).toEqual([]);
    const cold = deployment.gateway(second);
    expect((await cold.must("GET /regions")).json).toMatchObject({ lost: [], silent: [], change: null });
    deployment.wipe("wnam");
    expect(await keysAt(cold)).toHaveLength(1 + writes.length);
    expect((await cold.must("GET /decisions/d")).json).toMatchObject({ value: "blue" });
  },
);

it.each(["join", "choose", "seal"])(
  "[M17] of 3 regions, a loss in enam after `%s` stops the namespace until it is restored",
  async (step) => {
    const { deployment, gateway, stop } = await replaceWithSecondLoss(first, "enam", step);
    await stop();
    for (const one of [gateway, deployment.gateway("enam")]) {
      expect((await one.send("PUT /decisions/d", "red")).json["value"] ?? "blue").toBe("blue");
      expect((await one.send("PUT /decisions/e", "red")).json).toMatchObject({ code: "no-quorum" });
    }
    expect((await gateway.must("POST /restore/acceptors")).json).toMatchObject({ closed: true });
    await gateway.must("PUT /restore/staged/r", { revision: 100, logTime: 0, replace: true });
    await gateway.must("POST /restore/staged/r/finish", { pages: 0 });
    await gateway.must("PUT /kv/a", "2");
    expect((await gateway.must("GET /regions")).json).toMatchObject({ lost: [] });
  },
);
