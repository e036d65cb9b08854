/** The gateway while the set of acceptors changes: decisions, healing, their transfer, and restarts. */
import { expect, test } from "vitest";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { ballot } from "../../../../../src/paxos/ballot.ts";
import { decisionSubject, LOG } from "../../../../../src/paxos/messages.ts";
import { encodeProposal } from "../../../../../src/wire/decision-value.ts";
import type { Transport } from "../../../../../workers/adapters/port.ts";
import type { RequestContext } from "../../../../../workers/context.ts";
import { findSet } from "../../../../../workers/features/decisions/acceptor-set/acceptors.ts";
import { forceSuccessor } from "../../../../../workers/features/decisions/acceptor-set/change.ts";
import { decide, lookUp } from "../../../../../workers/features/decisions/decisions.ts";
import { decisionPage, loadDecisions } from "../../../../../workers/features/decisions/acceptor-set/transfer.ts";
import type { StoredDecision } from "../../../../../workers/features/decisions/acceptor-set/transfer.ts";
import { AcceptorObjects, firstRegions as all, losing } from "../../../../support/acceptor-objects.ts";
import { contextWith } from "../../../../support/gateway/context.ts";

const proposal = (id: string) => ({ id, value: utf8(id) });
const winner = async (context: RequestContext, id: string, own: string) =>
  (await decide(context, id, proposal(own))).proposal.id;
const known = async (context: RequestContext, id: string) => (await lookUp(context, id))?.decided.proposal.id;

function gateway(objects: AcceptorObjects, call: Transport["call"] = objects.transport) {
  const background: Promise<unknown>[] = [];
  const context: RequestContext = { ...contextWith(call), afterwards: (work) => void background.push(work) };
  return { context, settled: async () => Promise.all(background) };
}

async function allDecisions(context: RequestContext): Promise<readonly StoredDecision[]> {
  let page = await decisionPage(context, null);
  const read = [...page.decisions];
  while (page.next !== null) {
    page = await decisionPage(context, page.next);
    read.push(...page.decisions);
  }
  return read;
}

const many = (count: number): readonly StoredDecision[] =>
  Array.from({ length: count }, (_, at) => ({
    id: String(at).padStart(6, "0"),
    value: encodeProposal(proposal(`v${at}`)),
  }));

test("[M3] a gateway that slept through changes follows without a pause, and keeps its cached decisions", async () => {
  const objects = new AcceptorObjects();
  const { context } = gateway(objects);
  await winner(context, "cached", "a");
  await winner(gateway(objects).context, "other", "b");
  const third = objects.change(objects.change(objects.first, { regions: ["apac", "oc", "sam"] }));
  const began = context.now();
  expect(await winner(context, "new", "c")).toBe("c");
  expect(context.now()).toBe(began);
  expect((await findSet(context, "lookup", Infinity))?.current).toEqual(third);
  expect((await lookUp(context, "cached"))?.wasCached).toBe(true);
  expect([await winner(context, "other", "x"), await known(context, "none")]).toEqual(["b", undefined]);
});

test("an attempt does not wait for a silent acceptor once another one is sealed", async () => {
  const objects = new AcceptorObjects();
  let hangs = false;
  const call: Transport["call"] = async (port, address, ...rest) =>
    hangs && address.plan === undefined && address.region !== "enam"
      ? new Promise(() => undefined)
      : objects.transport(port, address, ...rest);
  const [writer, reader] = [gateway(objects, call), gateway(objects, call)];
  for (const { context } of [writer, reader]) await known(context, "d");
  objects.change(objects.first);
  hangs = true;
  expect([await winner(writer.context, "d", "a"), await known(reader.context, "d")]).toEqual(["a", "a"]);
});

test("[M7] a lookup that finds only inherited votes chooses the value before it reports it", async () => {
  const objects = new AcceptorObjects();
  const subject = decisionSubject("d");
  objects.vote(objects.first, ["enam"], subject, 1, ballot(3, "p", "p"), encodeProposal(proposal("a")));
  const set = objects.change(objects.first);
  expect(await known(gateway(objects).context, "d")).toBe("a");
  expect(objects.state(set, "weur", subject)).toMatchObject({ votes: [{ ballot: { round: 4 } }] });
});

test("a gateway completes a change whose driver died after sealing one acceptor", async () => {
  const objects = new AcceptorObjects();
  const { context, settled } = gateway(objects);
  await winner(gateway(objects).context, "d", "a");
  await known(context, "none");
  const set = objects.change(objects.first, {}, ({ region, request: { body } }) =>
    body.type === "choose" || (body.type === "seal" && region === "wnam") ? "delivered" : "late",
  );
  expect(await winner(context, "d", "b")).toBe("a");
  await settled();
  for (const region of all) expect(objects.state(set, region, LOG)).toMatchObject({ votes: [] });
  expect(objects.rows(objects.first, "enam")).toBe(0);
});

test("[M15] a decision does not wait for the others, and healing spends a limited number of calls", async () => {
  const objects = new AcceptorObjects();
  const stored = many(22 * limits.log.messagePageRows);
  await loadDecisions(gateway(objects).context, stored);
  const set = objects.change(objects.first, {}, losing("inherit"));
  let calls = 0;
  const { context, settled } = gateway(objects, async (...call) => {
    calls += 1;
    return objects.transport(...call);
  });
  expect(await winner(context, stored.at(-1)?.id ?? "", "x")).toBe(`v${stored.length - 1}`);
  await settled();
  expect(calls).toBeLessThan(limits.log.healingCalls + 40);
  expect(objects.rows(set, "enam")).toBeGreaterThan(10 * limits.log.messagePageRows);
  expect(objects.state(set, "enam", decisionSubject("x"))).toBe("inheriting");
});

test("[M14] a gateway whose set is gone finds the current one", async () => {
  const objects = new AcceptorObjects();
  const second = objects.change(objects.first, { regions: ["apac", "oc", "sam"] });
  const [emptied, silent] = [gateway(objects).context, gateway(objects).context];
  for (const context of [emptied, silent]) await known(context, "d");
  objects.change(second);
  objects.wipe("apac", "oc", "sam");
  expect(await winner(emptied, "d", "a")).toBe("a");
  objects.down.add("apac").add("oc").add("sam");
  await expect(winner(silent, "d", "b")).rejects.toMatchObject({ code: "no-quorum" });
  expect(await winner(silent, "d", "b")).toBe("a");
});

test("[M18] decisions are read in pages from a majority, and loaded without changing a vote", async () => {
  const objects = new AcceptorObjects();
  const { context } = gateway(objects);
  const stored = many(2 * limits.log.messagePageRows + 1);
  objects.down.add("wnam");
  await winner(context, "000007", "living");
  await winner(context, "000008", "v8");
  expect(await loadDecisions(context, stored)).toEqual(["000007"]);
  objects.down.clear();
  objects.down.add("enam");
  const expected = stored.with(7, { id: "000007", value: encodeProposal(proposal("living")) });
  expect(await allDecisions(context)).toEqual(expected);
  // The third acceptor has no vote yet, and takes the loaded value.
  expect(await loadDecisions(context, stored)).toEqual(["000007"]);
  const other = gateway(objects).context;
  expect([await winner(other, "000007", "x"), await winner(other, "000009", "x")]).toEqual(["living", "v9"]);
  objects.down.clear();
  objects.change(objects.first, {}, losing("inherit"));
  expect(await allDecisions(context)).toEqual(expected);
  objects.down.add("enam").add("weur");
  await expect(decisionPage(context, null)).rejects.toMatchObject({ code: "no-quorum" });
});

test("[M18] the largest decisions are transferred, and an empty namespace has none", async () => {
  const objects = new AcceptorObjects();
  objects.wipe(...all);
  const { context } = gateway(objects);
  expect(await decisionPage(context, null)).toEqual({ decisions: [], next: null });
  expect(objects.search("lookup")).toEqual({ type: "uninitialized" });
  const value = encodeProposal({ id: "p", value: new Uint8Array(limits.requests.decisionValueBytes) });
  const stored = many(100).map(({ id }) => ({ id, value }));
  await loadDecisions(context, stored);
  expect((await allDecisions(context)).map(({ id }) => id)).toEqual(stored.map(({ id }) => id));
});

test("[M17] a restart is refused while a majority may vote, and two at once get the same set", async () => {
  const objects = new AcceptorObjects();
  const { context } = gateway(objects);
  objects.down.add("wnam");
  await winner(context, "d", "lost");
  await expect(forceSuccessor(context, all, "first")).rejects.toThrow(/may still have theirs: enam, weur, wnam/);
  objects.down.clear();
  objects.wipe("enam", "weur");
  const sets = await Promise.all(
    [context, gateway(objects).context].map(async (own, at) =>
      forceSuccessor({ ...own, random: context.random }, all, `v${at}`),
    ),
  );
  expect(sets[0]).toMatchObject({ epoch: 1_000_000, restart: expect.stringMatching(/^v/) as unknown });
  expect(sets[1]).toEqual(sets[0]);
  objects.wipe(...all);
  expect(await forceSuccessor(gateway(objects).context, all, "first")).toBeNull();
});

test("[M17] a restart follows an ordinary successor that the survivor had accepted", async () => {
  const objects = new AcceptorObjects();
  objects.change(objects.first, {}, ({ request }) => (request.body.type === "choose" ? "delivered" : "late"));
  objects.wipe("weur", "wnam");
  expect(await forceSuccessor(gateway(objects).context, all, "first")).toMatchObject({
    epoch: 1_000_001,
    restart: "first",
  });
});
