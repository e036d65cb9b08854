/** A region gets the decisions that it has missed (SPEC P10). Times are virtual. */
import { expect, it } from "vitest";
import { decisionSubject } from "../../../src/paxos/messages.ts";
import { BacklogStorage } from "../../../workers/objects/acceptor/storage/backlog-storage.ts";
import { decisionPage, loadDecisions } from "../../../workers/features/decisions/acceptor-set/transfer.ts";
import { AcceptorExecutor } from "../../../workers/objects/acceptor/acceptor-executor.ts";
import { BacklogWorker } from "../../../workers/objects/acceptor/backlog-worker.ts";
import { NodeSql } from "../../support/node-sql.ts";
import {
  asksForVote,
  first,
  five,
  initialized,
  isOfType,
  type Deployment,
  type Gateway,
} from "../../unit/workers/features/regions/deployment.ts";
import { decideEach, idsOf, votesIn, warmed } from "../../unit/workers/features/decisions/observing.ts";

const isWarnedOf = async (gateway: Gateway, region: string): Promise<boolean> =>
  (await gateway.must("GET /attention")).text.includes(`${region} has missed decisions`);

async function expectSilence(deployment: Deployment): Promise<void> {
  const calls = await deployment.callsOf(async () => deployment.pass(1_800_000));
  expect(calls.filter(({ by }) => by === "acceptor")).toEqual([]);
  expect(first.flatMap((region) => deployment.alarmsIn(region))).toEqual([]);
}

/** weur is down, and has missed these decisions. */
async function missing(ids: readonly string[], reports: "lost" | 0 = 0) {
  const { deployment, gateway } = await warmed();
  deployment.down.add("weur");
  deployment.fate = (call) => (isOfType(call, "missed") ? reports : 0);
  await decideEach(gateway, ids);
  await deployment.pass(500);
  deployment.fate = () => 0;
  return { deployment, gateway };
}

it("[P10] a region catches up without a request, and /attention warns until then", async () => {
  const ids = idsOf(300);
  const { deployment, gateway } = await missing(ids);
  expect(await isWarnedOf(gateway, "weur")).toBe(true);
  await deployment.pass(100_000);
  for (const region of first) deployment.restart(region);
  deployment.down.clear();
  await deployment.pass(35_000);
  expect(await votesIn(deployment, "weur")).toEqual(ids);
  expect(await isWarnedOf(gateway, "weur")).toBe(false);
  await expectSilence(deployment);
});

it("[P10] a losing vote is replaced", async () => {
  const { deployment, gateway } = await warmed();
  deployment.fate = (call) => (asksForVote(call) && call.to.region !== "weur" ? "lost" : 0);
  expect((await deployment.gateway("weur").send("PUT /decisions/d", "loser")).status).toBe(503);
  deployment.fate = ({ to }) => (to.region === "weur" ? "lost" : 0);
  await gateway.must("PUT /decisions/d", "winner");
  deployment.fate = () => 0;
  await deployment.pass(5_000);
  expect(await votesIn(deployment, "weur")).toEqual(["winner"]);
});

it("[P10] a decision that every region has got sets no alarm", async () => {
  const { deployment, gateway } = await warmed();
  await decideEach(gateway, idsOf(3));
  await expectSilence(deployment);
});

it("[P10] the tries end while a region stays down, and the next write resumes them", async () => {
  const { deployment, gateway } = await missing(["a"]);
  await deployment.gateway("enam").must("PUT /decisions/b", "b");
  await deployment.pass(1_000_000);
  await expectSilence(deployment);
  deployment.down.clear();
  await gateway.must("PUT /kv/a", "2");
  await deployment.pass(5_000);
  expect(await votesIn(deployment, "weur")).toEqual(["a", "b"]);
});

it("[P10] a region that stays down does not hold up another", async () => {
  const { deployment, gateway } = await initialized({ regions: five.join() });
  deployment.down.add("weur").add("apac");
  await decideEach(gateway, ["a"]);
  await deployment.pass(5_000);
  deployment.down.delete("weur");
  await deployment.pass(35_000);
  expect(await votesIn(deployment, "weur")).toEqual(["a"]);
  expect([await isWarnedOf(gateway, "weur"), await isWarnedOf(gateway, "apac")]).toEqual([false, true]);
});

it("[P10] a list finds what no gateway has reported", async () => {
  const { deployment, gateway } = await missing(["a"], "lost");
  deployment.down.clear();
  await deployment.pass(60_000);
  expect(await votesIn(deployment, "weur")).toEqual([]);
  await gateway.must("GET /decisions");
  await deployment.pass(5_000);
  expect(await votesIn(deployment, "weur")).toEqual(["a"]);
});

it("[P10] a list finds a gap beyond the end of the slowest region's page", async () => {
  const { deployment, gateway } = await missing(["z"], "lost");
  deployment.down.clear();
  // Only weur gets these promises, and they fill its page.
  deployment.fate = (call) => (isOfType(call, "prepare") && call.to.region !== "weur" ? "lost" : 0);
  for (const id of ["a", "b"]) expect((await gateway.send(`PUT /decisions/${id}`, id)).status).toBe(503);
  deployment.fate = ({ to }) => (to.region === "weur" ? 100 : 0);
  await gateway.must("GET /decisions?limit=1");
  await deployment.pass(5_000);
  expect(await votesIn(deployment, "weur")).toEqual(["z"]);
});

it.each(["wnam", "enam"])("[P10] the first use after an upgrade in %s compares all decisions", async (region) => {
  const ids = idsOf(600);
  const { deployment, gateway } = await missing(ids, "lost");
  deployment.down.clear();
  for (const table of ["backlogs", "missed_decisions"]) deployment.acceptorSql(region).all(`DROP TABLE ${table}`);
  deployment.restart(region);
  await gateway.must("GET /kv/a");
  await deployment.pass(60_000);
  expect(await votesIn(deployment, "weur")).toEqual(ids);
  await expectSilence(deployment);
});

it("[P10] the report on a region that has lost its storage is dropped, and its replacement has the decision", async () => {
  const { deployment, gateway } = await missing(["a"]);
  deployment.wipe("weur");
  deployment.down.clear();
  await deployment.pass(10_000);
  expect(await isWarnedOf(gateway, "weur")).toBe(false);
  await gateway.change(first);
  expect(await votesIn(deployment, "weur")).toEqual(["a"]);
});

it("[P10] an upgrade after a rollback compares all decisions again, but only once", async () => {
  const { deployment, gateway } = await missing(["a"], "lost");
  const restartAndUse = async (): Promise<void> => {
    for (const region of first) deployment.restart(region);
    await gateway.must("PUT /kv/a", "2");
    await deployment.pass(60_000);
  };
  deployment.down.clear();
  for (const region of first) deployment.acceptorSql(region).all("UPDATE acceptor SET decision_size = NULL");
  await restartAndUse();
  expect(await votesIn(deployment, "weur")).toEqual(["a"]);
  expect((await deployment.callsOf(restartAndUse)).filter(({ by }) => by === "acceptor")).toEqual([]);
});

it("[P10] a region gets the decisions of a restore that it has missed", async () => {
  const source = await warmed();
  await decideEach(source.gateway, ["a"]);
  const { decisions } = await source.deployment.until(decisionPage(source.gateway.context, null));
  const { deployment, gateway } = await warmed();
  deployment.down.add("weur");
  await deployment.until(loadDecisions(gateway.context, decisions));
  await deployment.pass(500);
  deployment.down.clear();
  await deployment.pass(5_000);
  expect(await votesIn(deployment, "weur")).toEqual(["a"]);
});

it("[P10] a try does not delete a report that was repeated after the try began", () => {
  const backlog = new BacklogStorage(new NodeSql());
  const [a, b] = [decisionSubject("a"), decisionSubject("b")];
  backlog.create([]);
  backlog.add({ region: "weur", subjects: [a, b], wasSilent: true }, 1);
  backlog.add({ region: "weur", subjects: [b], wasSilent: true }, 2);
  backlog.remove("weur", [a, b], 1);
  expect(backlog.missedBy("weur")).toEqual([b]);
});

it("[P10] tries that end with an unexpected error pause longer too", async () => {
  const { deployment, gateway } = await missing(["d"]);
  const alarms: number[] = [];
  const platform = {
    sql: deployment.acceptorSql("wnam"),
    random: gateway.context.random,
    object: "n/wnam",
    now: () => 0,
    usedBytes: () => 0,
    after: () => undefined,
    transaction: <Result>(work: () => Result): Result => work(),
    setAlarm: (at: number) => void alarms.push(at),
    contextOf: () => expect.fail("misconfigured"),
  };
  const worker = new BacklogWorker(platform, new AcceptorExecutor(platform));
  for (let tries = 0; tries < 4; tries += 1) await expect(worker.alarm()).rejects.toThrow("misconfigured");
  worker.resume();
  expect(alarms).toEqual([8_000]);
});
