/** Decisions on real region processes: requests that share calls, held inquiries, and the acceptors' alarm. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { put, urlOf } from "../../support/processes/gateway.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ links: false });
  await put(`${urlOf(cluster, "wnam")}/kv/founded`, "yes");
});
afterAll(async () => cluster.stop());

const textAt = async (region: string, path: string): Promise<string> =>
  (await fetch(`${urlOf(cluster, region)}${path}`)).text();

async function votesIn(region: string, query = `replica=${region}&votes=true`): Promise<readonly unknown[]> {
  const page = JSON.parse(await textAt(region, `/backup?${query}`)) as { lines?: unknown[]; cursor?: string | null };
  const rest = page.cursor ? await votesIn(region, `cursor=${encodeURIComponent(page.cursor)}`) : [];
  return [...(page.lines ?? []), ...rest];
}

it("[P6, P9] rivals and waiters in all regions get one value", async () => {
  const urls = cluster.regions.flatMap(({ url }) => Array.from({ length: 33 }, () => `${url}/decisions/race`));
  const waiting = urls.map(async (url) => fetch(`${url}?wait=60`));
  expect(await textAt("wnam", "/decisions/race?wait=1")).toContain("decision-not-found");
  const responses = await Promise.all([...urls.map(async (url, at) => put(url, `v${at}`)), ...waiting]);
  const bodies = await Promise.all(
    responses.map(async (one) => (await one.json()) as { value: string; yours?: boolean }),
  );
  expect([...new Set(bodies.map(({ value }) => value))]).toEqual(
    bodies.filter(({ yours }) => yours).map(({ value }) => value),
  );
});

it("[P10] a killed region gets the decision that it has missed", async () => {
  await cluster.kill("weur");
  expect((await put(`${urlOf(cluster, "wnam")}/decisions/winner`, "alice")).status).toBe(201);
  await expect.poll(async () => textAt("enam", "/attention")).toContain("weur has missed decisions");
  await cluster.restart("weur");
  await expect
    .poll(async () => votesIn("weur"))
    .toContainEqual(expect.objectContaining({ id: "winner", value: "alice" }));
  await expect.poll(async () => textAt("enam", "/attention")).not.toContain("has missed decisions");
});
