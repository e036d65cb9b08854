/** Lists, copies and retries while new acceptors inherit many decisions. Times are virtual. */
import { expect, it, onTestFinished } from "vitest";
import { logTime } from "../../../../../src/support/brand.ts";
import { encodeBatch } from "../../../../../src/store/commands/batch-codec.ts";
import { forceSuccessor } from "../../../../../workers/features/decisions/acceptor-set/change.ts";
import { decisionPage, type DecisionPage } from "../../../../../workers/features/decisions/acceptor-set/transfer.ts";
import { acceptorReport } from "../../../../../workers/features/backup/acceptor-report.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { elsewhere, first, isOfType, load, type Call, type Deployment } from "../regions/deployment.ts";
import { idAt, moveWhileListing, withDecisions } from "./many.ts";

const isCopy = (call: Call): boolean => isOfType(call, "inherit") && call.message.includes('"kind":"decisions"');

async function withPages(pages: number): Promise<Deployment> {
  onTestFinished(lower({ messagePageRows: 4 }));
  return withDecisions(4 * pages);
}

/** Changes the regions until the new set is chosen. The operator then leaves. */
async function beginChange(deployment: Deployment): Promise<void> {
  const request = { regions: elsewhere, epoch: 0, id: "operator" };
  const gateway = deployment.gateway("wnam");
  while ((await gateway.must("POST /regions", request)).json["state"] === "loading");
}

/** The new set has the log, and no page of decisions arrives. */
async function stuck(): Promise<Deployment> {
  const deployment = await withDecisions(3);
  deployment.fate = (call) => (isCopy(call) ? "lost" : 0);
  await beginChange(deployment);
  return deployment;
}

it("[M21] [P12] each page is copied about once, and lists work meanwhile", { tags: "long" }, async () => {
  const { lists, failed, copiesPerPage } = await moveWhileListing(await withPages(150), 600, elsewhere);
  expect(copiesPerPage).toBeLessThan(1.2);
  expect(lists.length).toBeGreaterThan(20);
  expect(failed).toEqual([]);
});

it(
  "[M21] the replicas finish a handover that fails more often than they retry in a row",
  { tags: "long" },
  async () => {
    const deployment = await withPages(150);
    const pagesOf = new Map<string, number>();
    // Each replica loses every second page, at all three acceptors.
    deployment.fate = (call) => {
      if (!isCopy(call)) return 0;
      const way = `${call.by} ${call.from} ${call.to.region}`;
      const pages = (pagesOf.get(way) ?? 0) + 1;
      pagesOf.set(way, pages);
      return call.by === "gateway" || pages % 2 === 0 ? "lost" : 0;
    };
    await beginChange(deployment);
    await deployment.pass(600_000);
    expect(deployment.acceptorSql("weur").all("SELECT id FROM decisions WHERE id LIKE 'decision/%'")).toHaveLength(0);
  },
);

it("[P12] a list has the decisions of both sets, also while one region of each is down", async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  await gateway.must("PUT /decisions/new", "x");
  deployment.down.add("weur").add("oc");
  const { json } = await gateway.must("GET /decisions");
  expect(json["decisions"]).toMatchObject([idAt(0), idAt(1), idAt(2), "new"].map((id) => ({ id })));
});

it("[P12] a list says why it cannot work during a handover", async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  deployment.down.add("weur").add("wnam");
  const { json } = await gateway.send("GET /decisions");
  expect(json["code"]).toBe("no-quorum");
  expect(json["detail"]).toContain("from before the change of regions");
});

it("[M21] a busy gateway tries a stuck handover ever less often, and the console warns", { tags: "long" }, async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  const stop = load(deployment, async () => gateway.start("GET /decisions"), 2_000);
  await deployment.pass(120_000);
  const calls = await deployment.callsOf(async () => deployment.pass(120_000));
  await stop();
  const tries = calls.filter((call) => isCopy(call) && call.by === "gateway" && call.to.region === "oc");
  expect(tries.length).toBeOneOf([1, 2]);
  expect((await gateway.must("GET /attention")).text).toContain("have not inherited all votes");
});

it("[M21] a watching replica continues the handover when its driver dies", { tags: "long" }, async () => {
  const deployment = await withPages(300);
  deployment.fate = (call) => (isCopy(call) && call.by === "gateway" ? "lost" : 0);
  await beginChange(deployment);
  await deployment.pass(10_000);
  const calls = await deployment.callsOf(async () => deployment.pass(3_000));
  const drivers = new Set(calls.filter(isCopy).map(({ from }) => from));
  expect(drivers.size).toBe(1);
  deployment.fate = ({ by, from }) => (by === "replica" && drivers.has(from) ? "lost" : 0);
  await deployment.pass(90_000);
  expect(deployment.acceptorSql("weur").all("SELECT id FROM decisions WHERE id LIKE 'decision/%'")).toHaveLength(0);
});

it("[P12] pages during a handover are complete although each old acceptor has gaps", { tags: "long" }, async () => {
  const deployment = await withPages(10);
  const ids = Array.from({ length: 40 }, (_, at) => idAt(at));
  for (const [at, id] of ids.entries())
    deployment.acceptorSql(first[at % 3] ?? "").all("DELETE FROM decisions WHERE id = ?", `decision/${id}`);
  let copies = 0;
  deployment.fate = (call) => (isCopy(call) && (copies += 1) > 20 ? "lost" : 0);
  await beginChange(deployment);
  const { context } = deployment.gateway("enam");
  const listed: string[] = [];
  for (let after: string | null = ""; after !== null;) {
    const page: DecisionPage = await deployment.until(decisionPage(context, after));
    listed.push(...page.decisions.map(({ id }) => id));
    after = page.next;
  }
  expect(listed).toEqual(ids);
});

it("[Y11] sealed and inheriting acceptors give no mark of their decisions", async () => {
  const deployment = await withDecisions(3);
  const { context } = deployment.gateway("enam");
  expect((await deployment.until(acceptorReport(context))).mark).not.toBeNull();
  deployment.fate = (call) => (isCopy(call) ? "lost" : 0);
  await beginChange(deployment);
  for (const asking of [context, deployment.gateway("enam").context])
    expect((await deployment.until(acceptorReport(asking))).mark).toBeNull();
});

it("[P12] after a restart, a page waits until the survivor's votes are inherited", async () => {
  const deployment = await withDecisions(3);
  deployment.wipe("wnam");
  deployment.wipe("enam");
  deployment.fate = (call) => (isCopy(call) ? "lost" : call.to.region === "weur" ? 10 : 0);
  const { context } = deployment.gateway("wnam");
  const batch = encodeBatch(logTime(deployment.now), [], 1);
  await deployment.until(Promise.allSettled([forceSuccessor(context, first, batch)]));
  await expect(deployment.until(decisionPage(context, null))).rejects.toMatchObject({
    code: "catching-up",
    options: { extra: { handover: true } },
  });
});

it("[M21] a refusal during the handover does not make a later ballot that fails hand its decision over", async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  await gateway.must("PUT /decisions/during", "x");
  deployment.fate = () => 0;
  await deployment.pass(120_000);

  // Only the first ballot gets no answers.
  const lostUntil = deployment.now + 500;
  deployment.fate = ({ by }) => (by === "gateway" && deployment.now < lostUntil ? "lost" : 0);
  const calls = await deployment.callsOf(async () => gateway.must("PUT /decisions/after", "x"));
  const ofDecision = calls.filter(({ message }) => message.includes("decision/after"));
  expect(ofDecision.length).toBeGreaterThan(0);
  expect(ofDecision.filter(({ to }) => first.includes(to.region))).toEqual([]);
});
