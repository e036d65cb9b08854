/** Which value a decision has after a lost majority, and what a backup says while the only survivor is silent. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { asksForVote, first, five, initialized, isOfType, type Deployment } from "./deployment.ts";

type Line = Readonly<Record<string, unknown>>;

/** Leaves a vote for this value at one acceptor. The proposer reaches no acceptor of `unasked`. */
async function leaveVote(
  deployment: Deployment,
  region: string,
  id: string,
  value: string,
  unasked: readonly string[] = [],
): Promise<void> {
  deployment.fate = (call) =>
    (asksForVote(call) && call.to.region !== region) || unasked.includes(call.to.region) ? "lost" : 0;
  expect((await deployment.gateway(region).send(`PUT /decisions/${id}`, value)).status).toBe(503);
  deployment.fate = () => 0;
}

async function without<Result>(
  deployment: Deployment,
  regions: readonly string[],
  work: () => Promise<Result>,
): Promise<Result> {
  for (const region of regions) deployment.down.add(region);
  const result = await work();
  deployment.down.clear();
  return result;
}

const decide = async (deployment: Deployment, id: string, value: string): Promise<unknown> =>
  (await deployment.gateway("wnam").must(`PUT /decisions/${id}`, value)).json["value"];

async function backUp(deployment: Deployment, query = "", home = "wnam"): Promise<readonly Line[]> {
  const [gateway, lines] = [deployment.gateway(home), new Array<Line>()];
  for (let path = `/backup${query}`; ;) {
    const page = (await gateway.must(`GET ${path}`)).json as { lines: Line[]; cursor: string | null };
    lines.push(...page.lines);
    if (page.cursor === null) return lines;
    path = `/backup?cursor=${encodeURIComponent(page.cursor)}`;
  }
}

const decisionsIn = (lines: readonly Line[]): readonly Line[] => lines.filter(({ type }) => type === "decision");
const copyOf = async (deployment: Deployment, region: string): Promise<readonly Line[]> =>
  backUp(deployment, `?replica=${region}&votes=true`, region);

async function offer(deployment: Deployment, source: readonly Line[]): Promise<unknown> {
  const body = decisionsIn(source).map((line) => JSON.stringify(line));
  return (await deployment.gateway("wnam").must("POST /restore/decisions", body.join("\n"))).json["kept"];
}

/** Restarts the namespace, and restores the decisions of the sources in this order. @returns the reported ids. */
async function recover(deployment: Deployment, ...sources: readonly (readonly Line[])[]): Promise<readonly unknown[]> {
  const [gateway, kept] = [deployment.gateway("wnam"), new Array<unknown>()];
  await gateway.must("POST /restore/acceptors");
  await gateway.must("PUT /restore/staged/r", { revision: 2, logTime: 0, replace: true });
  for (const source of sources) kept.push(await offer(deployment, source));
  await gateway.must("POST /restore/staged/r/finish", { pages: 0 });
  return kept.flat();
}

function wipe(deployment: Deployment, ...regions: readonly string[]): void {
  for (const region of regions) deployment.wipe(region);
}

/** The survivor weur has voted for "lone", and the others have chosen "chosen". */
async function outvoted(regions: readonly string[] = first): Promise<Deployment> {
  const { deployment } = await initialized({ regions: regions.join() });
  await leaveVote(deployment, "weur", "d", "lone");
  expect(await without(deployment, ["weur"], async () => decide(deployment, "d", "chosen"))).toBe("chosen");
  return deployment;
}

it.each([first, five])("[M17, M18, Y6] a backup's value beats a survivor's vote (%#)", async (...regions) => {
  const deployment = await outvoted(regions);
  const backup = await backUp(deployment);
  wipe(deployment, ...regions.filter((region) => region !== "weur" && region !== "apac"));
  expect(await recover(deployment, backup)).toEqual([]);
  expect(await decide(deployment, "d", "late")).toBe("chosen");
});

it.each(["before", "after"])("[M18] it also beats the copy of a survivor that is restored %s it", async (order) => {
  const deployment = await outvoted();
  const [backup, copy] = [await backUp(deployment), await copyOf(deployment, "weur")];
  expect(decisionsIn(copy)).toMatchObject([{ value: "lone", ballot: expect.any(Array) as unknown }]);
  wipe(deployment, ...first);
  expect(await recover(deployment, ...(order === "before" ? [copy, backup] : [backup, copy]))).toEqual([]);
  expect(await decide(deployment, "d", "late")).toBe("chosen");
});

it("[Y1, M18] clients cannot fix a survivor's vote while the restore is interrupted", async () => {
  const deployment = await outvoted();
  const backup = await backUp(deployment);
  wipe(deployment, "wnam", "enam");
  await deployment.gateway("wnam").must("POST /restore/acceptors");
  for (const region of first) {
    deployment.restart(region);
    expect((await deployment.gateway(region).send("GET /decisions/d")).json["code"]).toBe("awaits-restore");
    expect((await deployment.gateway(region).send("PUT /decisions/d", "x")).json["code"]).toBe("awaits-restore");
  }
  await recover(deployment, backup);
  expect(await decide(deployment, "d", "late")).toBe("chosen");
});

it("[Y6] a value that a client has got in the new lineage stays, and is reported", async () => {
  const deployment = await outvoted();
  const backup = await backUp(deployment);
  wipe(deployment, "wnam", "enam");
  await recover(deployment);
  expect(await decide(deployment, "d", "late")).toBe("lone");
  expect(await offer(deployment, backup)).toEqual(["d"]);
  expect(await decide(deployment, "d", "late")).toBe("lone");
});

it.each([0, 1])("[M17] of two survivors' votes the higher one wins, in each order (%d)", async (order) => {
  const deployment = await outvoted(five);
  const copies = [await copyOf(deployment, "weur"), await copyOf(deployment, "apac")];
  wipe(deployment, ...five);
  await recover(deployment, ...(order === 0 ? copies : copies.toReversed()));
  expect(await decide(deployment, "d", "late")).toBe("chosen");
});

it("[Y8] a backup has no value that can still change", async () => {
  const { deployment } = await initialized();
  await leaveVote(deployment, "wnam", "d", "lone");
  const backup = await without(deployment, ["weur"], async () => backUp(deployment));
  const { json } = await without(deployment, ["wnam"], async () =>
    deployment.gateway("weur").must("PUT /decisions/d", "other"),
  );
  expect(decisionsIn(backup)).toMatchObject([{ id: "d", value: json["value"] }]);
});

it("[Y8] a backup has all decisions that one of its two acceptors has missed", async () => {
  const { deployment } = await initialized();
  const ids = Array.from({ length: 2 * limits.decisions.groupDecisions + 1 }, (_, at) => `d${at + 10}`);
  for (const id of ids) await without(deployment, ["enam"], async () => decide(deployment, id, id));
  const backup = await without(deployment, ["weur"], async () => backUp(deployment));
  expect(decisionsIn(backup).map(({ value }) => value)).toEqual(ids.toSorted());
});

it("[Y8] a backup writes no vote for decisions that a change has handed over", async () => {
  const { deployment, gateway } = await initialized();
  await decide(deployment, "d", "chosen");
  await gateway.change(first);
  const calls = await deployment.callsOf(async () => {
    expect(decisionsIn(await backUp(deployment))).toMatchObject([{ value: "chosen" }]);
  });
  expect(calls.filter(({ message }) => message.includes('"decision/d"'))).toEqual([]);
});

it("[Y8] the copy of a region has its votes during an unfinished change, and only on request", async () => {
  const { deployment, gateway } = await initialized();
  await decide(deployment, "d", "chosen");
  deployment.fate = (call) => (isOfType(call, "inherit") && call.message.includes('"decisions"') ? "lost" : 0);
  await gateway.send("POST /regions", { regions: first, epoch: 0 });
  wipe(deployment, "wnam", "enam");
  expect(decisionsIn(await copyOf(deployment, "weur"))).toMatchObject([{ value: "chosen" }]);
  expect(decisionsIn(await backUp(deployment, "?replica=weur"))).toEqual([]);
});

it("[M17] a survivor's vote in the log is neither saved nor inherited", async () => {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => (isOfType(call, "accept") && call.to.region !== "wnam" ? "lost" : 0);
  expect((await gateway.send("PUT /kv/lone", "x")).status).toBe(503);
  wipe(deployment, "weur", "enam");
  deployment.fate = () => 0;
  const copy = await copyOf(deployment, "wnam");
  expect(copy.filter(({ type }) => type === "key")).toMatchObject([{ key: "a" }]);
  deployment.restart("wnam");
  await recover(deployment);
  expect((await gateway.send("GET /kv/lone")).status).toBe(404);
});

const careful = ["GET /backup", "GET /kv?prefix=&revision=1", "POST /restore/acceptors"];

it.each(careful)("[F7] %s is refused while a silent region may have the data", async (line) => {
  const { deployment } = await initialized();
  wipe(deployment, "wnam", "enam");
  deployment.down.add("weur");
  const { status, json } = await deployment.gateway("wnam").send(line);
  expect([status, json["detail"]]).toEqual([503, expect.stringContaining("may have its data: weur")]);
  deployment.down.clear();
  wipe(deployment, "weur");
  await deployment.gateway("wnam").must(line);
});

it("[F6, F7] other reads of an unused namespace need only a majority, as does the backup of a used one", async () => {
  const { deployment } = await initialized();
  wipe(deployment, ...first);
  await without(deployment, ["weur"], async () => deployment.gateway("wnam").must("GET /kv?prefix="));
  await decide(deployment, "d", "chosen");
  deployment.down.add("weur");
  await deployment.gateway("wnam").must("GET /kv?prefix=&revision=1");
  expect(decisionsIn(await backUp(deployment))).toHaveLength(1);
});
