/** The rows that an acceptor writes for a burst of decisions, and when it writes them. */
import { expect, it, onTestFinished } from "vitest";
import { BEFORE_DECISIONS } from "../../../../../src/paxos/change/pages.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { objectName } from "../../../../../workers/adapters/port.ts";
import { AcceptorExecutor } from "../../../../../workers/objects/acceptor/acceptor-executor.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { initialized, type Deployment, type Gateway } from "../regions/deployment.ts";

const idsOf = (group: number): readonly string[] => Array.from({ length: 20 }, (_, at) => `${at}-${group}`);
const propose = async (gateway: Gateway, group: number, value = "first"): Promise<unknown> =>
  (await gateway.must("POST /decisions", { proposals: idsOf(group).map((id) => ({ id, value })) })).json["results"];
const count = (deployment: Deployment, table: string): number =>
  deployment.acceptorSql("wnam").all(`SELECT 1 FROM ${table}`).length;

it("[D5] a lone decision writes three rows in an acceptor, and a group little more than one for each", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /decisions/first", "x");
  const rowsOf = async (work: () => Promise<unknown>): Promise<number> => {
    await deployment.pass(10_000);
    const before = deployment.acceptorSql("enam").changes;
    await work();
    await deployment.pass(1_000);
    return deployment.acceptorSql("enam").changes - before;
  };
  expect(await rowsOf(async () => gateway.must("PUT /decisions/alone", "x"))).toBe(3);
  expect(await rowsOf(async () => propose(gateway, 1))).toBe(25);
});

it("[D6] a burst leaves a bounded number of rows waiting, and none once the acceptor is idle", async () => {
  onTestFinished(lower({ waitingRows: 60, idleMs: 1_000, idleRows: 7 }));
  const { deployment, gateway } = await initialized();
  for (let group = 1; group <= 20; group += 1) {
    await propose(gateway, group);
    expect(20 * group - count(deployment, "decisions")).toBeLessThanOrEqual(limits.decisions.waitingRows);
    expect(20 * count(deployment, "waiting")).toBeLessThanOrEqual(2 * limits.decisions.waitingRows);
  }
  expect(count(deployment, "decisions")).toBeLessThan(400);

  await deployment.pass(2_100);
  expect([count(deployment, "decisions"), count(deployment, "waiting")]).toEqual([400, 0]);
});

it("[D6] an acceptor that stops during a burst keeps its votes, and writes their rows after its next request", async () => {
  onTestFinished(lower({ idleMs: 1_000 }));
  const { deployment, gateway } = await initialized();
  for (const group of [1, 2]) await propose(gateway, group);
  await deployment.pass(300);
  for (const region of ["wnam", "enam", "weur"]) deployment.restart(region);
  await deployment.pass(10_000);
  expect(count(deployment, "decisions")).toBe(0);

  expect(await propose(deployment.gateway("weur"), 1, "second")).toMatchObject(
    idsOf(1).map(() => ({ value: "first" })),
  );
  await deployment.pass(2_100);
  expect([count(deployment, "decisions"), count(deployment, "waiting")]).toEqual([40, 0]);
});

it("[D6] an idle acceptor whose write is rolled back still has the votes", async () => {
  const { deployment, gateway } = await initialized();
  onTestFinished(lower({ idleMs: 1_000 }));
  await propose(gateway, 1);
  await deployment.pass(300);
  const sql = deployment.acceptorSql("wnam");
  const timers: (() => void)[] = [];
  const executor = new AcceptorExecutor({
    sql,
    object: objectName({ namespace: "n", region: "wnam" }),
    random: seededRandom(1),
    now: () => deployment.now,
    usedBytes: () => 0,
    after: (_ms, then) => timers.push(then),
    transaction(work) {
      sql.all("BEGIN");
      const result = work();
      const fails = timers.length > 0;
      sql.all(fails ? "ROLLBACK" : "COMMIT");
      if (fails) throw new Error("disk full");
      return result;
    },
  });
  executor.receive({ type: "founding", namespace: "n", region: "wnam", body: { type: "identify" } });
  timers[0]?.();
  expect(timers).toHaveLength(1);
  expect(executor.storage.decisions(BEFORE_DECISIONS).rows).toHaveLength(20);
});
