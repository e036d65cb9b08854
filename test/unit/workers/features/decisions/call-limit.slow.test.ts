/** Groups whose decisions need calls of their own, within the free plan's 1,000 calls for each request. */
import { describe, expect, it } from "vitest";
import { asksForVote, elsewhere, Gateway, onFreePlan } from "../regions/deployment.ts";
import type { Deployment } from "../regions/deployment.ts";
import { decideEach, idsOf, post, warmed, type Item } from "./observing.ts";

interface Setting {
  readonly deployment: Deployment;
  readonly gateway: Gateway;
}

const ids = idsOf(128);
const request = ({ deployment, gateway }: Setting): Gateway => new Gateway(deployment, onFreePlan(gateway.context));

/** Another gateway has left promises for all ids, and votes in wnam. */
async function unfinished(): Promise<Setting> {
  const { deployment, gateway } = await warmed();
  deployment.fate = (call) => (asksForVote(call) && call.to.region !== "wnam" ? "lost" : 0);
  await decideEach(deployment.gateway("wnam"), ids);
  deployment.fate = () => 0;
  return { deployment, gateway };
}

/** The new acceptors have the log, but the copying of the decisions has not reached the ids. */
async function inheriting(): Promise<Setting> {
  const { deployment, gateway } = await warmed();
  await decideEach(gateway, ["a"]);
  deployment.fate = ({ message }) => (message.includes('"kind":"decisions"') ? "lost" : 0);
  await gateway.send("POST /regions", { regions: elsewhere, epoch: 0, id: "operator" });
  return { deployment, gateway };
}

describe.each([
  { name: "a second ballot", prepare: unfinished },
  { name: "an unfinished change of regions", prepare: inheriting },
])("[P6] with $name", ({ prepare }) => {
  it("concurrent requests all succeed, as they would alone", async () => {
    const setting = await prepare();
    const sent = ids.map(async (id) => request(setting).start(`PUT /decisions/${id}`, id));
    const results = await setting.deployment.until(Promise.all(sent));
    expect(results.map(({ json }) => json["value"] ?? json["code"])).toEqual(ids);
  });

  it("each repetition of a full request decides a part of it", async () => {
    const setting = await prepare();
    for (let open = ids; open.length > 0;) {
      const proposals = open.map((id) => ({ id, value: id }));
      const results = await post(request(setting), proposals);
      const codes = results.flatMap(({ problem }) => problem?.code ?? []);
      expect(codes.filter((code) => code !== "overloaded")).toEqual([]);
      expect(open.length - codes.length).toBeGreaterThanOrEqual(Math.min(open.length, 16));
      open = open.filter((id, at) => results[at]?.value !== id);
    }
  });
});

it("[P12] a list completes unfinished proposals at acceptors that know no groups", async () => {
  const setting = await unfinished();
  const gateway = setting.deployment.gateway("wnam");
  setting.deployment.fate = ({ to }) => (to.region === "weur" ? 500 : 0);
  const listed: unknown[] = [];
  for (let query: string | null = ""; query !== null;) {
    const page = request({ ...setting, gateway });
    const { json } = await page.must(`GET /decisions?limit=1000${query}`);
    await setting.deployment.pass(5_000);
    expect(page.context.callsLeft()).toBeGreaterThan(0);
    const { decisions, cursor } = json as { decisions: Item[]; cursor: string | null };
    listed.push(...decisions.map(({ id }) => id));
    query = cursor && `&cursor=${cursor}`;
  }
  expect(listed).toEqual(ids);
});
