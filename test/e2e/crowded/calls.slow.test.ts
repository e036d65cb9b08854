/** Real processes that call each other over HTTP, as they do under a crowd. */
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { ask, eventually, urlOf } from "../../support/processes/gateway.ts";

const logged: string[] = [];
let cluster: Cluster;

/** Repeats a PUT until it succeeds. */
const written = async (region: string, path: string, init: RequestInit): Promise<unknown> =>
  eventually(`PUT ${path}`, async () => {
    const response = await ask(`${urlOf(cluster, region)}${path}`, { method: "PUT", ...init });
    const body: unknown = await response.json();
    return response.ok ? body : null;
  });

beforeAll(async () => {
  cluster = await startCluster({ entry: join(import.meta.dirname, "worker.js"), log: (line) => logged.push(line) });
  await written("wnam", "/kv/founded", { body: "yes" });
});
afterEach(() => cluster.heal());
afterAll(async () => cluster.stop());

it.each([
  ["a byte order mark", Buffer.from("\uFEFFé😀\n=")],
  ["half of a surrogate pair", Buffer.from([0xed, 0xa0, 0x80])],
])("[G70] a value with %s reaches each region unchanged", async (_, body) => {
  await written("enam", "/kv/value", { body });
  for (const { url } of cluster.regions)
    expect(Buffer.from(await (await ask(`${url}/kv/value`)).arrayBuffer())).toEqual(body);
});

it("[G70] rivals in all regions get one decision", async () => {
  const decisions = await Promise.all(
    cluster.regions.map(async ({ region }) => written(region, "/decisions/race", { body: region })),
  );
  expect(new Set(decisions.map((decision) => (decision as { value: string }).value)).size).toBe(1);
});

it("[G70, L32] a slow write at another process's replica gets signs of life, and then its answer", async () => {
  for (const other of ["enam", "weur"]) cluster.link("wnam", other, { delayMs: 500 });
  await expect
    .poll(async () => {
      await written("weur", "/kv/slow", { body: "value", headers: { home: "wnam" } });
      return logged.join("\n");
    })
    .toMatch(/"body":"(\d+\\n)+=\{/);
});

it("[G70] the calls to a killed process succeed again after its restart", async () => {
  await cluster.kill("weur");
  await written("wnam", "/kv/kept", { body: "value" });
  await cluster.restart("weur");
  await cluster.kill("enam");
  await written("wnam", "/decisions/restarted", { body: "value" });
  await expect.poll(async () => (await ask(`${urlOf(cluster, "weur")}/kv/kept`)).text()).toBe("value");
});
