/** What requests without a valid token cost. They all come from one address, and reach one gateway. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import { operationsOf, type ApiDocument } from "../../../scripts/api/document.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { drawSecret } from "../../../src/tokens/secrets.ts";
import { permissions as consul } from "../../../workers/compat/consul/permissions.ts";
import { calls, probes } from "../../../workers/compat/etcd/permissions.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { MeteredDeployment, rootToken } from "./deployment.ts";
import type { Usage } from "./meter.ts";

beforeEach(digestAtOnce);

const random = seededRandom(1);
const unknownSecret = (): string => drawSecret(random, "0123456789ab", "synod");

const base64 = (json: object): string => Buffer.from(JSON.stringify(json)).toString("base64url");
const claims = { iss: "https://127.0.0.1", aud: "synod", sub: "x", exp: 4_000_000_000 };
const unknownJwt = `${base64({ alg: "RS256", kid: "k" })}.${base64(claims)}.AAAA`;

/** The routes that take a credential in their body. */
const logins: Readonly<Record<string, () => object>> = {
  "POST /tokens/exchange": () => ({ jwt: unknownJwt }),
  "POST /v1/acl/login": () => ({ AuthMethod: "ci", BearerToken: unknownJwt }),
  "POST /v3/auth/authenticate": () => ({ name: "x", password: unknownSecret() }),
};

const everyRoute: readonly string[] = [
  ...operationsOf(JSON.parse(openApiText) as ApiDocument).map(({ request }) => request.replaceAll(/\{.*?\}/g, "x")),
  ...Object.entries(consul).flatMap(([name, methods]) =>
    Object.keys(methods).map((method) => `${method} /v1/${name.replace(/\/$/, "/x")}`),
  ),
  ...Object.keys(calls).map((name) => `POST /v3/${name}`),
  ...Object.keys(probes).map((path) => `GET ${path}`),
];

const bodyOf = (line: string): object | undefined => logins[line]?.() ?? (/^(GET|HEAD) /.test(line) ? undefined : {});

/** Sends `count` requests, evenly within `ms`. The usage includes the work that follows. */
async function flood(
  deployment: MeteredDeployment,
  { count, ms }: { readonly count: number; readonly ms: number },
  line: string,
  token: () => string | null = () => null,
): Promise<Usage & { readonly statuses: readonly number[] }> {
  const { world, meter } = deployment;
  const statuses: number[] = [];
  for (let at = 0; at < count; at += 1) {
    world.after((at * ms) / count, () => {
      deployment.send(line, bodyOf(line), token()).then(
        ({ status }) => statuses.push(status),
        (error: unknown) => world.fail(error),
      );
    });
  }
  const usage = await meter.count(async () => world.run(ms + 6_000));
  expect(statuses, line).toHaveLength(count);
  return { ...usage, statuses: [...new Set(statuses)] };
}

const one = { count: 1, ms: 0 };
const steady = { count: 1_000, ms: 10_000 };
const burst = { count: 1_000, ms: 0 };

it("[Z13] [Z32] without a token only the health probes and the logins call an object", async () => {
  const deployment = await MeteredDeployment.create();
  const costly: Record<string, number> = {};
  for (const line of everyRoute.flatMap((plain) => [plain, plain.replace(" ", " /ns/other")])) {
    const { calls: made, rowsWritten } = await flood(deployment, one, line);
    if (made > 0 || rowsWritten > 0) costly[line] = rowsWritten;
    expect(made, line).toBeLessThanOrEqual(20);
    expect(rowsWritten, line).toBeLessThanOrEqual(6);
  }
  expect(everyRoute.length).toBeGreaterThan(200);
  const health = Object.keys(probes).filter((path) => /^\/(health|readyz)/.test(path));
  const advice =
    "check the token before any call, or add a route whose body has the credential to `logins` of this test";
  expect(Object.keys(costly).toSorted(), advice).toEqual(
    [...Object.keys(logins), ...health.map((path) => `GET ${path}`)].toSorted(),
  );
});

it("[Z13] a new wrong token for each request to each route writes at most 3 rows a second, after a burst", async () => {
  const deployment = await MeteredDeployment.create();
  const { meter, world } = deployment;
  const began = world.now;
  const statuses = new Set<number>();
  const { calls: made, rowsWritten } = await meter.count(async () => {
    for (const line of everyRoute) {
      statuses.add((await deployment.finish(async () => deployment.send(line, bodyOf(line), unknownSecret()))).status);
      await world.run(50);
    }
  });
  const lookups = limits.tokens.failedLoginBurst + (world.now - began) / 1_000;
  expect([...statuses]).toEqual(expect.arrayContaining([401, 429]));
  expect(rowsWritten).toBeLessThanOrEqual(3 * lookups);
  expect(made).toBeLessThanOrEqual(5 * lookups);
});

describe.for([
  { how: "within 10 s", pace: steady },
  { how: "at once", pace: burst },
])("1,000 requests $how", ({ pace }) => {
  it.for([true, false])("[Z32] for /health write at most 10 rows (requests share calls: %s)", async (coalesces) => {
    const deployment = await MeteredDeployment.create();
    deployment.coalesces = coalesces;
    const { statuses, calls: made, rowsWritten } = await flood(deployment, pace, "GET /health");
    expect(statuses).toEqual([200]);
    expect(rowsWritten).toBeLessThanOrEqual(10);
    expect(made).toBeLessThanOrEqual(20);
  });

  it.for(["GET /kv/a", ...Object.keys(logins)])(
    "[Z13] for %s with wrong credentials write at most 150 rows",
    async (line) => {
      const { statuses, rowsWritten } = await flood(await MeteredDeployment.create(), pace, line, unknownSecret);
      expect(Math.min(...statuses)).toBeGreaterThanOrEqual(400);
      expect(rowsWritten).toBeGreaterThan(0);
      expect(rowsWritten).toBeLessThanOrEqual(150);
    },
  );
});

describe("[Z32] a reused probe", () => {
  const statusOf = async (deployment: MeteredDeployment, path: string, token: string | null = null): Promise<number> =>
    (await deployment.finish(async () => deployment.send(`GET ${path}`, undefined, token))).status;
  const setMajority = ({ cluster }: MeteredDeployment, isUp: boolean): void => {
    for (const region of ["enam", "weur"]) cluster.setUp(region, isUp);
  };

  it("shows an outage and its end after 5 s, and stays cheap in between", async () => {
    const deployment = await MeteredDeployment.create();
    expect(await statusOf(deployment, "/health")).toBe(200);
    setMajority(deployment, false);
    expect(await statusOf(deployment, "/readyz")).toBe(200);
    await deployment.world.run(5_000);
    const single = await flood(deployment, one, "GET /readyz");
    const many = await flood(deployment, steady, "GET /readyz");
    expect(many.statuses).toEqual([503]);
    expect(many.rowsWritten).toBeLessThanOrEqual(3 * single.rowsWritten);
    expect(await statusOf(deployment, "/readyz/serializable_read"), "one region is enough").toBe(200);
    expect(await statusOf(deployment, "/readyz"), "the local result is not reused").toBe(503);
    setMajority(deployment, true);
    await deployment.world.run(5_000);
    expect(await statusOf(deployment, "/health")).toBe(200);
  });

  it("does not answer a caller whose token is checked, or a caller of an open server", async () => {
    const deployment = await MeteredDeployment.create();
    const warmUp = async (): Promise<void> => {
      setMajority(deployment, true);
      await deployment.world.run(20_000);
      expect(await statusOf(deployment, "/health")).toBe(200);
      setMajority(deployment, false);
    };
    await warmUp();
    expect(await statusOf(deployment, "/ns/default/health")).toBe(401);
    expect(await statusOf(deployment, "/ns/default/health", rootToken)).toBe(503);
    await warmUp();
    expect(await statusOf(deployment, "/ns/default/health", deployment.apiToken)).toBe(503);
    await warmUp();
    deployment.env = { SYNOD_OPEN: "true" };
    expect(await statusOf(deployment, "/health")).toBe(503);
  });
});
