/** The pages that a gateway and its acceptors exchange for a list of decisions. Times are virtual. */
import { expect, it } from "vitest";
import type { RequestContext } from "../../../../../workers/context.ts";
import { askMajority, shortestPage } from "../../../../../workers/features/decisions/acceptor-set/majority.ts";
import { asksForVote, Gateway, isOfType } from "../regions/deployment.ts";
import { decideEach, hanging, idsOf, warmed, warmGateway } from "./observing.ts";

async function firstPage(gateway: Gateway): Promise<readonly string[]> {
  const { json } = await gateway.must("GET /decisions?limit=1000");
  return (json["decisions"] as { id: string }[]).map(({ id }) => id);
}

it.each([
  { asks: "for it", isShort: true, rewrite: (message: string) => message },
  { asks: "as 0.16.0 does", isShort: false, rewrite: (message: string) => message.replace(',"short":true', "") },
])("[W8] a page is short only if the gateway asks for that (it asks $asks)", async ({ isShort, rewrite }) => {
  const { deployment, gateway } = await warmed();
  await decideEach(gateway, ["a", "b"]);
  const pages: string[] = [];
  const call: RequestContext["transport"]["call"] = async (port, to, message, ...rest) => {
    const reply = await gateway.context.transport.call(port, to, rewrite(message), ...rest);
    if (reply?.includes('"kind":"decisions"') === true) pages.push(reply);
    return reply;
  };

  expect(await firstPage(new Gateway(deployment, { ...gateway.context, transport: { call } }))).toEqual(["a", "b"]);
  expect(new Set(pages.map((page) => page.includes('"ballots":')))).toEqual(new Set([isShort]));
});

it("[W8] a gateway decodes the equal pages of its acceptors once", async () => {
  const { deployment, gateway } = await warmed();
  await decideEach(gateway, ["a", "b"]);
  await deployment.pass(1_000);
  const answer = await deployment.until(
    askMajority(gateway.context, "lookup", (set) => ({ type: "list", set, ...shortestPage })),
  );
  const replies = [...(answer?.majorities[0]?.replies.values() ?? [])];
  expect([replies.length, new Set(replies).size]).toEqual([2, 1]);
});

it("[P12] a list has a decision that the first page to arrive lacks", async () => {
  const { deployment, gateway } = await warmed();
  await decideEach(gateway, ["a", "c"]);
  deployment.fate = (call) => (call.to.region === "wnam" || isOfType(call, "missed") ? "lost" : 0);
  await decideEach(gateway, ["b"]);
  deployment.fate = hanging("weur");
  expect(await firstPage(gateway)).toEqual(["a", "b", "c"]);
});

it("[P12] one page has the votes of groups with different ballots", async () => {
  const { gateway } = await warmed();
  const [earlier, later] = [idsOf(40, "a"), idsOf(40, "b")];
  await decideEach(gateway, earlier);
  await decideEach(gateway, later);
  expect(await firstPage(gateway)).toEqual([...earlier, ...later]);
});

it("[P12] a page has as many decisions as the client asks for", async () => {
  const { gateway } = await warmed();
  const groups = ["a", "b", "c", "d", "e", "f"].map((prefix) => idsOf(200, prefix));
  for (const ids of groups) await decideEach(gateway, ids);
  expect(await firstPage(gateway)).toEqual(groups.flat().slice(0, 1000));
});

it("[C1] [P12] a rival cannot replace a listed value that had only one vote", async () => {
  const { deployment, gateway } = await warmed();
  const rival = await warmGateway(deployment, "enam");
  deployment.fate = (call) => (call.to.region !== "wnam" && asksForVote(call) ? "lost" : 0);
  await gateway.send("PUT /decisions/d", "lone");
  // Without reports of gaps, only the list itself can complete the proposal.
  deployment.fate = (call) => (call.to.region === "weur" || isOfType(call, "missed") ? "lost" : 0);
  expect((await gateway.must("GET /decisions")).json["decisions"]).toMatchObject([{ id: "d", value: "lone" }]);

  deployment.fate = (call) => (call.to.region === "wnam" || call.by !== "gateway" ? "lost" : 0);
  expect((await rival.send("PUT /decisions/d", "rival")).json).toMatchObject({ value: "lone" });
});

it("[P12] a gap at one acceptor does not shorten the page", async () => {
  const { deployment, gateway } = await warmed();
  const later = idsOf(200, "b");
  await decideEach(gateway, later);
  deployment.fate = (call) => (call.to.region === "wnam" || isOfType(call, "missed") ? "lost" : 0);
  await decideEach(gateway, ["a"]);
  deployment.fate = hanging("weur");
  expect(await firstPage(gateway)).toEqual(["a", ...later]);
});
