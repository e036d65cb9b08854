/** Lists, copies and retries while new acceptors inherit many decisions. Times are virtual. */
import { expect, it } from "vitest";
import { logTime } from "../../../../../src/support/brand.ts";
import { encodeBatch } from "../../../../../src/store/commands/batch-codec.ts";
import { forceSuccessor } from "../../../../../workers/features/decisions/acceptor-set/change.ts";
import { decisionPage, type DecisionPage } from "../../../../../workers/features/decisions/acceptor-set/transfer.ts";
import { acceptorReport } from "../../../../../workers/features/backup/acceptor-report.ts";
import { first } from "../regions/deployment.ts";
import { idAt, withDecisions } from "./many.ts";
import { isCopy, withPages, beginChange, stuck } from "./handing-over.ts";

it("[P12] a list has the decisions of both sets, also while one region of each is down", async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  await gateway.must("PUT /decisions/new", "x");
  deployment.down.add("weur").add("oc");
  const { json } = await gateway.must("GET /decisions");
  const inherited = [0, 1, 2].map((at) => ({ id: idAt(at), value: "0123456789abcdef" }));
  expect(json["decisions"]).toMatchObject([...inherited, { id: "new", value: "x" }]);
});

it("[P12] a list says why it cannot work during a handover", async () => {
  const deployment = await stuck();
  const gateway = deployment.gateway("enam");
  deployment.down.add("weur").add("wnam");
  const { json } = await gateway.send("GET /decisions");
  expect(json["code"]).toBe("no-quorum");
  expect(json["detail"]).toContain("from before the change of regions");
});

it("[P12] pages during a handover are complete although each old acceptor has gaps", async () => {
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
