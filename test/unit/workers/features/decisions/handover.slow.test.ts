/** Handovers of hundreds of pages, or over many minutes. Times are virtual. */
import { expect, it } from "vitest";
import { elsewhere, load } from "../regions/deployment.ts";
import { moveWhileListing } from "./many.ts";
import { isCopy, withPages, beginChange, stuck } from "./handing-over.ts";

it("[M21] [P12] each page is copied about once, and lists work meanwhile", async () => {
  const { lists, failed, copiesPerPage } = await moveWhileListing(await withPages(150), 600, elsewhere);
  expect(copiesPerPage).toBeLessThan(1.2);
  expect(lists.length).toBeGreaterThan(20);
  expect(failed).toEqual([]);
});

it("[M21] the replicas finish a handover that fails more often than they retry in a row", async () => {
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
});

it("[M21] a busy gateway tries a stuck handover ever less often, and the console warns", async () => {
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

it("[M21] a watching replica continues the handover when its driver dies", async () => {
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
