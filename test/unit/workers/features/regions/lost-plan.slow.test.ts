/** An operator's way forward when the acceptors of a chosen plan are lost before the seal. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { elsewhere, first, initialized, isOfType, load, tripMs, type Deployment, type Gateway } from "./deployment.ts";

/** The driver has the plan chosen, and dies before it learns that. */
async function chooseAndDie(deployment: Deployment): Promise<void> {
  deployment.fate = (call) => (isOfType(call, "choose") && isOfType(call, "accept") ? "reply-lost" : 0);
  await deployment.gateway("sam").send("POST /regions", { regions: elsewhere, epoch: 0, id: "abandoned" });
  deployment.fate = () => 0;
}

/** A driver that has confirmed the first plan before any doubt seals this acceptor. */
async function sealLate(deployment: Deployment, { context }: Gateway, region: string): Promise<void> {
  const message = deployment.calls.find((call) => isOfType(call, "join"))?.message ?? "";
  const point = message.replace('"join"', '"point"');
  await deployment.until(context.transport.call("acceptor", context.address(region), point, 1_000));
}

it.each(["empty", "silent"])(
  "[M27] the same request replaces a plan whose acceptors are %s, under load",
  async (how) => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "blue");
    await chooseAndDie(deployment);
    for (const region of elsewhere) {
      if (how === "empty") deployment.wipe(region);
      else deployment.down.add(region);
    }
    deployment.wipe("weur");
    const stop = load(deployment, async (count) => gateway.start(`PUT /kv/k${count}`, "x"), 200);
    await deployment.pass(3_000);
    expect(await deployment.gateway("enam").change(first)).toMatchObject({ state: "done", epoch: 2 });
    deployment.down.clear();
    await deployment.pass(1_000);
    const writes = await stop();
    expect(writes.filter(({ status }) => status >= 300)).toEqual([]);

    const repeat = async (id: string) => (await gateway.send("POST /regions", { regions: first, epoch: 0, id })).json;
    expect(await repeat("operator")).toMatchObject({ state: "done", epoch: 2 });
    expect(await repeat("abandoned")).toMatchObject({ code: "regions-changed" });
    const skipping = await gateway.send("POST /regions", { regions: first, epoch: 1, id: "operator" });
    expect(skipping.json).toMatchObject({ code: "regions-changed" });
    await gateway.change(elsewhere);
    const cold = deployment.gateway("oc");
    expect((await cold.must("GET /kv?prefix=&limit=1000")).json["keys"]).toHaveLength(1 + writes.length);
    expect((await cold.must("GET /decisions/d")).json).toMatchObject({ value: "blue" });
  },
);

it("[M28] replicas settle a doubt that has met the seal, while the third acceptor is lost", async () => {
  const { deployment, gateway } = await initialized();
  await chooseAndDie(deployment);
  deployment.wipe("weur");
  // The operator reaches neither the plan's acceptors, nor enam with its doubt.
  deployment.fate = ({ to, message }) =>
    elsewhere.includes(to.region) || (message.includes('"doubted"') && to.region === "enam") ? "lost" : 0;
  expect((await gateway.send("POST /regions", { regions: first, epoch: 0 })).json).toMatchObject({ code: "no-quorum" });
  deployment.fate = () => 0;
  await sealLate(deployment, gateway, "enam");
  await gateway.must("PUT /kv/a", "2");
  await deployment.pass(2_000);
  expect((await gateway.must("GET /regions")).json).toMatchObject({ epoch: 1, change: null });
});

it("[M22, M27] a replica that has left keeps its rows while the new set has not opened", async () => {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => (isOfType(call, "inherit") ? "lost" : 0);
  await gateway.send("POST /regions", { regions: elsewhere, epoch: 0 });
  await deployment.pass(20_000);
  expect(first.map((region) => deployment.replica(region).store.exists)).toEqual([true, true, true]);
});

it("[M25, M27] an operator whose chosen plan is replaced meanwhile is told so", async () => {
  const { deployment, gateway } = await initialized();
  const others: Promise<unknown>[] = [];
  deployment.fate = (call) => {
    if (call.from === "wnam" && elsewhere.includes(call.to.region)) return "lost";
    if (call.from !== "sam" || !isOfType(call, "accept")) return 0;
    if (others.length === 0) others.push(gateway.start("POST /regions", { regions: first, epoch: 0 }));
    return limits.log.callMs - 2 * tripMs;
  };
  const { json } = await deployment.gateway("sam").send("POST /regions", { regions: elsewhere, epoch: 0 });
  expect(await deployment.until(Promise.all(others))).toMatchObject([{ json: { state: "done", epoch: 2 } }]);
  expect(json).toMatchObject({ code: "regions-changed", detail: expect.stringContaining("epoch 2") as string });
});

it("[M25, M27] a request is not refused for a plan that its own one has replaced", async () => {
  const { deployment, gateway } = await initialized();
  await chooseAndDie(deployment);
  const request = { regions: first, epoch: 0, id: "operator" };
  deployment.fate = (call) => {
    const isReplacing = call.message.includes('"doubted"');
    if (elsewhere.includes(call.to.region) || (isReplacing && call.to.region === "enam")) return "lost";
    return isReplacing && isOfType(call, "accept") ? "reply-lost" : 0;
  };
  expect((await gateway.send("POST /regions", request)).json).toMatchObject({ code: "no-quorum" });
  deployment.fate = (call) => (isOfType(call, "seal") && call.to.region !== "enam" ? "lost" : 0);
  await sealLate(deployment, gateway, "enam");
  expect((await gateway.send("POST /regions", request)).json).toMatchObject({ outcome: "unknown" });
  deployment.fate = (call) => (isOfType(call, "choose") ? "lost" : 0);
  expect((await gateway.send("POST /regions", request)).status).toBe(202);
  deployment.fate = () => 0;
  await deployment.pass(10_000);
  expect((await gateway.send("POST /regions", request)).json).toMatchObject({ state: "done", epoch: 2 });
});

it.each(["mint", "acceptor-status"])(
  "[M27] a request whose lost plan may still return has an unknown outcome if `%s` fails for the next one",
  async (failing) => {
    const { deployment, gateway } = await initialized();
    await chooseAndDie(deployment);
    const state = { hasChosen: false };
    deployment.fate = (call) => {
      state.hasChosen ||= isOfType(call, "choose");
      const fails = state.hasChosen && (isOfType(call, failing) || call.port === failing);
      return fails || elsewhere.includes(call.to.region) ? "lost" : 0;
    };
    const { json } = await gateway.send("POST /regions", { regions: first, epoch: 0, id: "abandoned" });
    expect(json).toMatchObject({ code: "no-quorum", outcome: "unknown" });
  },
);
