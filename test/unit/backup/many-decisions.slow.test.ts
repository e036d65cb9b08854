/** Scheduled backups of thousands of decisions, or over many hours. Times are virtual. */
import { expect, it } from "vitest";
import { idAt, MemoryArchive, runSchedule, withDecisions } from "../workers/features/decisions/many.ts";
import { isOfType, type Deployment } from "../workers/features/regions/deployment.ts";
import { savedDecisions } from "./saved-decisions.ts";

const listsIn = ({ calls }: Deployment): number =>
  calls.splice(0).filter((call) => call.port === "acceptor" && call.to.region === "enam" && isOfType(call, "list"))
    .length;

it("[Y11] a run lists the decisions once in long pages, and not at all if none is new", async () => {
  const deployment = await withDecisions(7_000);
  const archive = new MemoryArchive();
  await runSchedule(deployment, archive);
  expect(listsIn(deployment)).toBe(4);
  deployment.restart("enam");
  expect((await runSchedule(deployment, archive)).unchanged).toEqual(["n"]);
  expect(listsIn(deployment)).toBe(0);
  await deployment.gateway("enam").must("PUT /decisions/new", "x");
  await runSchedule(deployment, archive);
  expect(listsIn(deployment)).toBe(4);
  expect(await savedDecisions(archive)).toBe(7_001);
});

it("[Y11] a run notices a new decision while a region is down", async () => {
  const deployment = await withDecisions(600);
  const archive = new MemoryArchive();
  await runSchedule(deployment, archive);
  deployment.down.add("weur");
  await runSchedule(deployment, archive);
  await deployment.gateway("enam").must("PUT /decisions/new", "x");
  await runSchedule(deployment, archive);
  expect(await savedDecisions(archive)).toBe(601);
});

it("[P10] a long page reports more gaps than one report holds", async () => {
  const deployment = await withDecisions(1_200);
  const lagging = deployment.acceptorSql("weur");
  lagging.all("DELETE FROM decisions WHERE id > ?", `decision/${idAt(600)}`);
  deployment.fate = ({ to }) => (to.region === "weur" ? 10 : 0);
  await runSchedule(deployment, new MemoryArchive());
  await deployment.pass(60_000);
  expect(lagging.all("SELECT id FROM decisions WHERE coalesce(value, place) IS NOT NULL")).toHaveLength(1_200);
});

it("[Y11] a failing backup is tried ever less often, with a warning, until one succeeds", async () => {
  const deployment = await withDecisions(2);
  const full = new MemoryArchive();
  full.write = async () => Promise.reject(new Error("the bucket is full"));
  const tried: number[] = [];
  for (let hour = 0; hour < 14; hour += 1) {
    expect((await runSchedule(deployment, full)).failed).toMatchObject([{ namespace: "n" }]);
    if (full.calls > 0) tried.push(hour);
    await deployment.pass(3_600_000);
  }
  expect(tried).toEqual([0, 1, 3, 6, 12]);
  const gateway = deployment.gateway("wnam");
  for (const path of ["/status", "/attention"])
    expect((await gateway.must(`GET ${path}`)).text).toContain("has failed 5 times in a row, and pauses until");
  for (let hour = 14; hour < 24; hour += 1) await deployment.pass(3_600_000);
  expect((await runSchedule(deployment, new MemoryArchive())).written).toEqual(["n"]);
  expect((await gateway.must("GET /status")).text).not.toContain("scheduled backup");
});

it("[Y11] backups do not pause if only the deletion of old ones fails", async () => {
  const deployment = await withDecisions(2);
  const locked = new MemoryArchive();
  locked.remove = async () => Promise.reject(new Error("the bucket is locked"));
  await runSchedule(deployment, locked);
  for (let hour = 0; hour < 8 * 24; hour += 1) await deployment.pass(3_600_000);
  for (const count of [3, 4, 5]) {
    await deployment.gateway("enam").must(`PUT /decisions/${count}`, "x");
    expect((await runSchedule(deployment, locked)).failed).toEqual([]);
    expect(await savedDecisions(locked)).toBe(count);
  }
});
