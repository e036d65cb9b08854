/** The routes with which a local server hangs a region (SPEC G51). */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { localWorker } from "../../src/launcher/bundle.ts";
import { startSingle, type Single, type SingleOptions } from "../../src/launcher/single.ts";

const regions = ["wnam", "enam", "weur"];
const states = (...hung: readonly string[]): object => ({
  regions: regions.map((region) => ({ region, hung: hung.includes(region) })),
});

async function start(options: Partial<SingleOptions> = {}): Promise<Single> {
  const server = await startSingle({ dataDir: null, port: 0, checkPrivate: true, ...localWorker, ...options });
  onTestFinished(server.stop);
  return server;
}

const post = async (url: string, path: string, headers: Record<string, string> = {}): Promise<Response> =>
  fetch(`${url}/_local/regions/${path}`, { method: "POST", headers });
const list = async (url: string): Promise<unknown> => (await fetch(`${url}/_local/regions`)).json();
const propose = async (url: string, id: string): Promise<unknown> =>
  (await fetch(`${url}/decisions/${id}`, { method: "PUT", body: "blue" })).json();

describe("[G51] a hang on a local server", () => {
  it("leaves the other regions working, also before the first write", async () => {
    const { url } = await start();
    const synod = new Synod(url, { timeout: 120 });
    for (const [at, region] of regions.entries()) {
      await post(url, `${region}/hang`);
      expect(await (await post(url, `${region}/hang`)).json()).toEqual(states(region));
      const acceptors = regions.filter((other) => other !== region).toSorted();
      expect(await propose(url, region)).toMatchObject({ acceptors });
      expect(await synod.put("key", region)).toMatchObject({ revision: at + 2 });
      expect((await fetch(`${url}/namespaces`)).status).toBe(200);
      expect(await (await post(url, `${region}/resume`)).json()).toEqual(states());
    }
  });

  it("of two regions leaves no majority, until a restart", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), "synod-hang-"));
    onTestFinished(() => rmSync(dataDir, { recursive: true }));
    const first = await start({ dataDir });
    await Promise.all([post(first.url, "wnam/hang"), post(first.url, "weur/hang")]);
    expect(await propose(first.url, "colour")).toMatchObject({ code: "no-quorum" });
    await first.stop();
    const { url } = await start({ dataDir });
    expect([await list(url), await propose(url, "colour")]).toMatchObject([states(), { value: "blue" }]);
  });

  it("outlasts the runtime's limit of 30 s, also in a clock and a tombstone that start during it", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), "synod-hang-"));
    onTestFinished(() => rmSync(dataDir, { recursive: true }));
    const erase = async (url: string): Promise<number> =>
      (await fetch(`${url}/namespaces/old?confirm=old`, { method: "DELETE" })).status;
    const first = await start({ dataDir });
    await propose(`${first.url}/ns/old`, "colour");
    await expect.poll(async () => erase(first.url)).toBe(200);
    await first.stop();

    const { url } = await start({ dataDir });
    const clocks = async (): Promise<string> => (await fetch(`${url}/time/regions`)).text();
    const stampOfWnam = /"region":"wnam"[^}]*"t2":\d/;
    await post(url, "wnam/hang");
    expect(await propose(`${url}/ns/old`, "colour")).toMatchObject({ status: 410 });
    // An idle clock would be evicted, and begin a new hang at its next start.
    const until = performance.now() + 32_000;
    while (performance.now() < until) {
      expect(await clocks()).not.toMatch(stampOfWnam);
      await sleep(500);
    }
    await post(url, "wnam/resume");
    await expect.poll(clocks).toMatch(stampOfWnam);
    await expect.poll(async () => erase(url)).toBe(200);
  });

  it("stops the calls that objects make by themselves", async () => {
    const { url } = await start();
    let checks = 0;
    const target = createServer((_, response) => response.end(String((checks += 1)))).listen(0, "127.0.0.1");
    onTestFinished(() => void target.close());
    await once(target, "listening");
    const { port } = target.address() as AddressInfo;
    const body = JSON.stringify({ Name: "bank", Check: { HTTP: `http://127.0.0.1:${port}/`, Interval: "1s" } });
    expect((await fetch(`${url}/v1/agent/service/register`, { method: "PUT", body })).status).toBe(200);
    await expect.poll(() => checks).toBeGreaterThan(1);
    for (const region of regions) await post(url, `${region}/hang`);
    // One check may be on its way.
    const most = checks + 1;
    await sleep(3000);
    expect(checks).toBeLessThanOrEqual(most);
    for (const region of regions) await post(url, `${region}/resume`);
    await expect.poll(() => checks).toBeGreaterThan(most);
  });

  it("is refused to foreign pages, to GET, and for an unknown region", async () => {
    const { url } = await start();
    expect((await post(url, "wnam/hang", { origin: "https://example.com" })).status).toBe(401);
    expect((await fetch(`${url}/_local/regions/wnam/hang`)).status).toBe(405);
    expect(await (await post(url, "apac/hang")).json()).toMatchObject({ code: "unknown-region" });
    expect(await list(url)).toEqual(states());
    expect(await (await post(url, "WNAM/hang", { origin: url })).json()).toEqual(states("wnam"));
  });

  it("needs the root token if the server has one", async () => {
    const { url } = await start({ environment: { SYNOD_TOKEN: "the-root-token-of-this-test" } });
    const headers = { authorization: "Bearer the-root-token-of-this-test", "content-type": "application/json" };
    expect((await post(url, "wnam/hang")).status).toBe(401);
    expect(await list(url)).toMatchObject({ code: "unauthorized" });
    expect(await (await post(url, "enam/hang", headers)).json()).toEqual(states("enam"));
    const body = JSON.stringify({ name: "app", rules: [{ ns: "default", on: "keys", may: ["read"] }] });
    const { secret } = (await (await fetch(`${url}/tokens`, { method: "POST", headers, body })).json()) as {
      secret: string;
    };
    expect((await post(url, "wnam/hang", { authorization: `Bearer ${secret}` })).status).toBe(403);
  });
});
