/** When errors and warnings advise `synod recover`, in virtual time. */
import { describe, expect, it, vi } from "vitest";
import { logFailure } from "../../../workers/adapters/refused-calls.ts";
import { Pipeline } from "../../../workers/features/keys/routes/pipeline.ts";
import { initialized, type Deployment, type Gateway } from "../../unit/workers/features/regions/deployment.ts";

const others = ["enam", "weur"];
const puts = { operations: ["a", "b"].map((key) => ({ put: { key, value: "" } })) };

/** The bodies of the responses to a read, and to writes of each kind. */
async function responsesOf(gateway: Gateway): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const [line, body] of [
    ["GET /kv/k"],
    ["PUT /kv/k", "v"],
    ["POST /batch", puts],
    ["PUT /decisions/d", "v"],
    ["POST /decisions", { proposals: [{ id: "e", value: "v" }] }],
    ["POST /limits", { calls: ["a", "b"].map((name) => ({ name, limit: 1, per: 1 })) }],
    ["POST /services", { renew: ["a", "b"].map((instance) => ({ service: "s", instance })) }],
  ] as const)
    texts.push(JSON.stringify((await gateway.send(line, body)).json));
  return texts;
}

const hang = (deployment: Deployment): void => {
  deployment.fate = ({ to }) => (others.includes(to.region) ? 60_000 : 0);
};

const wipe = (deployment: Deployment): void => others.forEach((region) => deployment.wipe(region));
const failCalls = (deployment: Deployment): void => others.forEach((region) => deployment.down.add(region));

describe("[G42] without a majority", () => {
  it.each([
    ["have lost their data", wipe],
    ["fail all calls", failCalls],
    ["answer too late", hang],
  ])("errors point to synod doctor if most regions %s", async (_, damage) => {
    const { deployment, gateway } = await initialized();
    damage(deployment);
    const frame = new Promise((send) => {
      const pipeline = new Pipeline(gateway.context, { unread: 0, lacksRoom: false, send, close: () => undefined });
      pipeline.take(JSON.stringify({ requests: [{ id: 1, ...puts.operations[0] }] }));
    });
    for (const text of [await deployment.until(frame), ...(await responsesOf(gateway))]) {
      expect(text).toContain("synod doctor");
      expect(text).not.toContain("recover");
    }
  });

  it("a proposal points to synod doctor if a new gateway reaches no acceptor", async () => {
    const { deployment } = await initialized();
    deployment.fate = () => "lost";
    expect((await deployment.gateway("weur").send("PUT /decisions/d", "v")).text).toContain("synod doctor");
  });

  it("the status advises synod recover if most regions have lost their data", async () => {
    const { deployment, gateway } = await initialized();
    wipe(deployment);
    expect((await gateway.must("GET /status")).text).toContain("synod recover");
  });

  it.each<[string, (deployment: Deployment) => void]>([
    ["most regions fail all calls", failCalls],
    ["most regions answer too late", hang],
    [
      "one region has lost its data, and another fails all calls",
      (deployment) => {
        deployment.wipe("enam");
        deployment.down.add("weur");
      },
    ],
  ])("the status advises no recovery if %s", async (_, damage) => {
    const { deployment, gateway } = await initialized();
    damage(deployment);
    const { text } = await gateway.must("GET /status");
    expect(text).toContain("no majority");
    expect(text).not.toContain("synod recover");
  });
});

it("a region is unreachable if its calls fail, but not by a timeout or an overload", async () => {
  const { deployment, gateway } = await initialized();
  const unreachable = async (): Promise<unknown> => (await gateway.must("GET /regions")).json["unreachable"];
  vi.spyOn(console, "error").mockImplementation(() => undefined);
  failCalls(deployment);
  logFailure(new Error("Network connection lost."), {}, deployment.now);
  expect(await unreachable()).toEqual(others);
  deployment.down.clear();
  hang(deployment);
  expect(await unreachable()).toBeUndefined();

  await deployment.pass(3_600_000);
  deployment.fate = () => 0;
  failCalls(deployment);
  logFailure(new Error("Durable Object is overloaded."), {}, deployment.now);
  expect(await unreachable()).toBeUndefined();
});
