/** When errors and warnings advise `synod recover`, in virtual time. */
import { describe, expect, it } from "vitest";
import { initialized, type Deployment, type Gateway } from "./deployment.ts";

const others = ["enam", "weur"];
const puts = { operations: ["a", "b"].map((key) => ({ put: { key, value: "" } })) };

/** The bodies of the responses to a read, to writes of each kind, and to an operator. */
async function responsesOf(gateway: Gateway): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const [line, body] of [
    ["GET /kv/k"],
    ["PUT /kv/k", "v"],
    ["POST /batch", puts],
    ["PUT /decisions/d", "v"],
    ["POST /decisions", { proposals: [{ id: "e", value: "v" }] }],
    ["POST /regions", { regions: ["wnam", "eeur", "apac"], epoch: 0 }],
    ["GET /status"],
  ] as const)
    texts.push(JSON.stringify((await gateway.send(line, body)).json));
  return texts;
}

const hang = (deployment: Deployment): void => {
  deployment.fate = ({ to }) => (others.includes(to.region) ? 60_000 : 0);
};

describe("[G42] the advice to recover", () => {
  it.each<[string, (deployment: Deployment) => void]>([
    ["have lost their data", (deployment) => others.forEach((region) => deployment.wipe(region))],
    ["refuse all calls", (deployment) => others.forEach((region) => deployment.down.add(region))],
  ])("is given if most regions %s", async (_, damage) => {
    const { deployment, gateway } = await initialized();
    damage(deployment);
    for (const text of await responsesOf(gateway)) expect(text).toContain("synod recover");
  });

  it.each<[string, (deployment: Deployment) => void]>([
    ["most regions answer too late", hang],
    [
      "one region refuses all calls, and another answers too late",
      (deployment) => {
        hang(deployment);
        deployment.down.add("enam");
      },
    ],
  ])("is not given if %s", async (_, damage) => {
    const { deployment, gateway } = await initialized();
    damage(deployment);
    for (const text of await responsesOf(gateway)) {
      expect(text).toMatch(/no-quorum|majority/);
      expect(text).not.toContain("recover");
    }
  });

  it("ends when the regions are back", async () => {
    const { deployment, gateway } = await initialized();
    for (const region of others) deployment.down.add(region);
    expect((await gateway.must("GET /regions")).json["unreachable"]).toEqual(others);
    expect((await gateway.send("GET /kv/k")).json["detail"]).toContain("synod recover");
    deployment.down.clear();
    hang(deployment);
    await deployment.pass(10_000);
    expect((await gateway.send("GET /kv/k")).json["detail"]).not.toContain("recover");
    expect((await gateway.must("GET /regions")).json).not.toHaveProperty("unreachable");
  });

  it("costs one survey for many errors", async () => {
    const { deployment, gateway } = await initialized();
    hang(deployment);
    const calls = await deployment.callsOf(async () =>
      deployment.until(Promise.all(Array.from({ length: 20 }, async () => gateway.start("PUT /decisions/d", "v")))),
    );
    expect(calls.filter(({ port }) => port === "acceptor-status")).toHaveLength(3);
  });
});
