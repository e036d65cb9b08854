/** The Overview of a real cluster with five regions, of which one has a wrong clock, and others are killed. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import { gatewayEntry } from "../../../src/launcher/bundle.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { createFixture, it, sidewaysPixels, undoAfterTest } from "./fixture.ts";

/** Each region is one process. A request to `/_clock/MS` sets the clock of its gateway and of all its objects. */
const worker = `import gateway from ${JSON.stringify(gatewayEntry)};
export * from ${JSON.stringify(gatewayEntry)};
const realNow = Date.now;
let aheadMs = 0;
Date.now = () => realNow() + aheadMs;
export default {
  fetch(request, env, ctx) {
    const [, ms] = /_clock\\/(\\d+)$/.exec(request.url) ?? [];
    if (ms === undefined) return gateway.fetch(request, env, ctx);
    aheadMs = Number(ms);
    return new Response();
  },
};`;

it("names a region whose clock is wrong, and counts a majority of five", { timeout: 600_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-clock-"));
  undoAfterTest(() => rmSync(directory, { recursive: true }));
  const entry = join(directory, "worker.js");
  writeFileSync(entry, worker);
  const cluster = await startCluster({ regions: ["wnam", "enam", "weur", "apac", "oc"], links: false, entry });
  undoAfterTest(cluster.stop);
  const { synod, page, show, sees } = await createFixture({}, cluster.regions[0]?.url);
  await synod.put("a", "");
  await show("");
  await sees(/Nothing needs attention.*All 5 regions work/s);
  for (const width of [390, 1400]) {
    await page.setViewportSize({ width, height: 900 });
    expect([await page.locator(".region").count(), await sidewaysPixels(page)]).toEqual([5, 0]);
  }

  const setClock = async (ms: number): Promise<string> =>
    (await fetch(`${cluster.regions[4]?.url}/_clock/${ms}`)).text();
  await setClock(90_000);
  await page.locator(".summary:not(.good)", { hasText: "1 item needs attention" }).waitFor();
  await page.locator(".attention li", { hasText: /The clock in oc is .*ahead/ }).waitFor();
  await page.locator(".clocks tr", { hasText: /^ocWrong/ }).waitFor();
  expect(await page.locator(".clocks tr", { hasText: "Agrees" }).count()).toBe(4);
  await setClock(0);
  await sees("Nothing needs attention");

  await Promise.all([cluster.kill("apac"), cluster.kill("oc")]);
  await sees(/The regions \w+ and \w+ do not answer.*3 of 5/s);
  await cluster.kill("weur");
  await sees("No majority: 2 of 5 regions can vote");
});
