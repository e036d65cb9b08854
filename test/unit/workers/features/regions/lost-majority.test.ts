/** When errors and warnings advise `synod recover`, in virtual time. */
import { describe, expect, it, vi } from "vitest";
import { logRefusal } from "../../../../../workers/adapters/refused-calls.ts";
import { Pipeline } from "../../../../../workers/features/keys/routes/pipeline.ts";
import { recentFinding } from "../../../../../workers/features/regions/lost-majority.ts";
import { principalOf } from "../../../../../workers/features/tokens/lookup.ts";
import { initialized, Gateway, type Deployment } from "./deployment.ts";

const others = ["enam", "weur"];
const json = { "content-type": "application/json" };
const token = JSON.stringify({ name: "t", rules: [{ ns: "n", on: "keys", may: ["read"] }] });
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
    ["POST /limits", { calls: ["a", "b"].map((name) => ({ name, limit: 1, per: 1 })) }],
    ["POST /services", { renew: ["a", "b"].map((instance) => ({ service: "s", instance })) }],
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

  it("is given in the first error of a write, also if the regions are distant", async () => {
    const { deployment, gateway } = await initialized();
    const observant = new Gateway(deployment, { ...gateway.context, onSlowWrite: recentFinding });
    const calls = await deployment.callsOf(async () =>
      observant.must("PUT /kv/k", "v").then(async () => deployment.pass(5_000)),
    );
    expect(calls.filter(({ port }) => port === "acceptor-status")).toEqual([]);
    for (const region of others) deployment.wipe(region);
    deployment.fate = ({ to }) => (others.includes(to.region) ? 400 : 0);
    const { text, tookMs } = await observant.send("PUT /kv/k", "v");
    expect(text).toContain("synod recover");
    expect(tookMs).toBeLessThan(5_000);
  });

  it("is given in a pipeline, and if an API token cannot be checked", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.fetch(new Request("http://synod.test/tokens", { method: "POST", body: token, headers: json }));
    for (const region of others) deployment.wipe(region);
    const frame = new Promise((send) => {
      const pipeline = new Pipeline(gateway.context, { unread: 0, send, close: () => undefined });
      pipeline.take(JSON.stringify({ requests: [{ id: 1, ...puts.operations[0] }] }));
    });
    expect(await deployment.until(frame)).toContain("synod recover");
    const checked = Promise.resolve(principalOf(gateway.context, crypto.randomUUID())).catch(String);
    expect(await deployment.until(checked)).toMatch(/cannot be checked.*synod recover/);
  });

  it("is not given if only replicas fail, because the acceptors have the data", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = ({ port }) => (port === "client" ? "lost" : 0);
    // The second error also has the result of the survey that the first one has started.
    for (let count = 0; count < 2; count += 1) {
      expect((await gateway.send("GET /kv/k")).json["detail"]).toBe("no replica answered in time");
      await deployment.pass(500);
    }
  });

  it("is not given while the platform refuses calls because of an overload", async () => {
    const { deployment, gateway } = await initialized();
    await deployment.pass(3_600_000);
    for (const region of others) deployment.down.add(region);
    vi.spyOn(console, "error").mockImplementationOnce(() => undefined);
    logRefusal(new Error("Durable Object is overloaded."), {}, deployment.now);
    const { json: problem } = await gateway.send("GET /kv/k");
    expect([problem["code"], problem["detail"]]).toEqual(["no-quorum", expect.not.stringContaining("recover")]);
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
