/** An operator's way forward when the acceptors of a chosen plan are lost before the seal. */
import { expect, it } from "vitest";
import { elsewhere, first, initialized, isOfType, load } from "./deployment.ts";
import type { Call, Deployment } from "./deployment.ts";

/** The driver has the plan chosen, and dies before it learns that. */
async function chooseAndDie(deployment: Deployment): Promise<void> {
  deployment.fate = (call) => (isOfType(call, "choose") && isOfType(call, "accept") ? "reply-lost" : 0);
  await deployment.gateway("sam").send("POST /regions", { regions: elsewhere, epoch: 0, id: "abandoned" });
  deployment.fate = () => 0;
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
  // This driver has confirmed the plan before the doubt.
  const [joining] = deployment.calls.filter((call: Call) => isOfType(call, "join"));
  const message = joining?.message.replace('"join"', '"point"') ?? "";
  deployment.fate = () => 0;
  await deployment.until(gateway.context.transport.call("acceptor", gateway.context.address("enam"), message, 1_000));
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
