/** The search for expiring API tokens, which each poll of a monitor needs unless scheduled backups do it. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { MeteredDeployment, rootToken } from "./deployment.ts";

beforeEach(digestAtOnce);

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

const rulesFor = (ns: string): readonly object[] => [{ ns, on: "store", may: ["read"] }];

async function createToken(
  deployment: MeteredDeployment,
  name: string,
  lifeMs: number,
  ns = "default",
): Promise<string> {
  const token = { name, rules: rulesFor(ns), expires: deployment.world.now + lifeMs };
  return (await deployment.must<{ secret: string }>("POST /tokens", token)).secret;
}

async function reasonsFor(deployment: MeteredDeployment, token = rootToken): Promise<string> {
  const { text } = await deployment.finish(async () => deployment.send("GET /monitor", undefined, token));
  return (JSON.parse(text) as { reasons: string[] }).reasons.join("\n");
}

/** The rows that SQLite returns to the replicas of the system namespace for `count` concurrent scrapes. */
async function rowsOfScrapes(deployment: MeteredDeployment, count: number): Promise<number> {
  let rows = 0;
  const databases = [...deployment.namespace().replicas.values()].map(({ sql }) => sql);
  for (const sql of databases) {
    const all = sql.all.bind(sql);
    sql.all = (...query) => {
      const found = all(...query);
      rows += found.length;
      return found;
    };
  }
  const scrape = async () => deployment.send("GET /metrics", undefined, rootToken);
  await deployment.finish(async () => Promise.all(Array.from({ length: count }, scrape)));
  for (const sql of databases) Reflect.deleteProperty(sql, "all");
  return rows;
}

it.for([1, 80])("[Z33] only one scrape reads the tokens, %i days into their 90", async (days) => {
  const tokens = 100;
  const deployment = await MeteredDeployment.create();
  for (let at = 0; at < tokens; at += 1) await createToken(deployment, `t${at}`, 90 * dayMs);
  await deployment.world.run(days * dayMs);
  await deployment.must("GET /tokens/t0");
  const first = await rowsOfScrapes(deployment, 5);
  expect(first).toBeGreaterThan(tokens);
  expect(first).toBeLessThan(4 * tokens);
  expect(await rowsOfScrapes(deployment, 1)).toBeLessThan(tokens / 2);
  expect(await reasonsFor(deployment)).toMatch(days === 1 ? /^$/ : /t0 expires .* 99 others/);
});

it("[Z33] the warning is at most an hour late, names a token only to root, and ends at once", async () => {
  const deployment = await MeteredDeployment.create();
  const operator = await createToken(deployment, "operator", 900 * dayMs, "*");
  for (const name of ["billing", "mail", "shop"]) await createToken(deployment, name, 90 * dayMs);
  await deployment.world.run(76 * dayMs - 60_000);
  expect(await reasonsFor(deployment)).toBe("");
  await deployment.world.run(hourMs);
  expect(await reasonsFor(deployment)).toMatch(/^the API token billing expires .* 2 others/);
  expect(await reasonsFor(deployment, operator)).toMatch(/^an API token expires/);
  expect(await reasonsFor(deployment, deployment.apiToken)).toBe("");

  await deployment.must("DELETE /tokens/billing");
  expect(await reasonsFor(deployment)).toMatch(/^the API token mail expires .* 1 other/);
  await deployment.must("PUT /tokens/mail", { name: "mail", rules: rulesFor("default"), expires: null });
  expect(await reasonsFor(deployment)).toMatch(/^the API token shop expires/);
  await deployment.world.run(14 * dayMs - hourMs - 60_000);
  expect(await reasonsFor(deployment)).toMatch(/^the API token shop expires/);
  await deployment.world.run(180_000);
  expect(await reasonsFor(deployment)).toMatch(/^the API token shop has expired/);
});

it("[Z33] an expired token is reported until it is renewed or revoked, for at most 14 days", async () => {
  const deployment = await MeteredDeployment.create();
  await createToken(deployment, "ci", dayMs);
  for (const name of ["billing", "mail", "shop"]) await createToken(deployment, name, 31 * dayMs);
  await deployment.world.run(2 * dayMs);
  expect(await reasonsFor(deployment), "a short-lived token is meant to expire").toBe("");
  await deployment.world.run(30 * dayMs);
  expect(await reasonsFor(deployment)).toMatch(/^the API token billing has expired .* 2 others.*synod token revoke/);
  await deployment.must("DELETE /tokens/billing");
  expect(await reasonsFor(deployment)).toMatch(/^the API token mail has expired/);
  const expires = deployment.world.now + 90 * dayMs;
  await deployment.must("PUT /tokens/mail", { name: "mail", rules: rulesFor("default"), expires });
  await deployment.world.run(13 * dayMs - 120_000);
  expect(await reasonsFor(deployment)).toMatch(/^the API token shop has expired/);
  await deployment.world.run(180_000);
  expect(await reasonsFor(deployment)).toBe("");
});

it("[E15] the check of an idle mirror reads a few rows, however many leases its API token has", async () => {
  const deployment = await MeteredDeployment.create();
  for (const part of ["a", "b", "c"]) {
    const operations = Array.from({ length: 500 }, (_, at) => ({ put: { key: part + at, value: "", ttl: 3_600 } }));
    await deployment.must("POST /batch", { operations }, deployment.apiToken);
  }
  const check = async (): Promise<object> => deployment.must("GET /leases?limit=1", undefined, deployment.apiToken);
  await check();
  await deployment.world.run(9_000);
  const read: { readonly statement: string; readonly rows: number }[] = [];
  for (const { sql } of [deployment.cluster, deployment.namespace()].flatMap((one) => [...one.replicas.values()])) {
    const all = sql.all.bind(sql);
    sql.all = (statement, ...bindings) => {
      const found = all(statement, ...bindings);
      read.push({ statement, rows: found.length });
      return found;
    };
  }
  expect(await check()).toMatchObject({ leases: [{ ofKey: true }], cursor: expect.any(String) as unknown });
  expect(
    read.some(({ statement }) => statement.includes("FROM entries")),
    "the token was checked",
  ).toBe(true);
  // A search of a range reads several rows for each one that it returns.
  expect(read.filter(({ statement }) => statement.includes("RECURSIVE"))).toEqual([]);
  expect(read.reduce((sum, { rows }) => sum + rows, 0)).toBeLessThan(12);
});
