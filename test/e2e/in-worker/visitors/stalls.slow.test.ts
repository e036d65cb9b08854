/** Visitors who leave, in cases that last longer than Cloudflare's 30 s of `waitUntil`. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, describe, it } from "vitest";
import { readArchive, unpack } from "../../../releases/recorded/archive.ts";
import { clientOf, leaveWhileWaiting, visitOf } from "./scenes.ts";
import { arrangements, startSite, testApp, type Site } from "./site.ts";

describe.concurrent.each(arrangements)("[G56] %s", (arrangement) => {
  let site: Site;
  beforeAll(async () => {
    site = await startSite(testApp, arrangement);
  });
  afterAll(async () => site.stop());

  it.for([
    { route: "write-under-wait-until", seconds: 17 },
    { route: "write-in-object", seconds: 35 },
  ])("the route $route gets its lock $seconds s after its visitor has left", async ({ route, seconds }, { expect }) => {
    await using synod = clientOf(site);
    const release = await leaveWhileWaiting(site, synod, route, route);
    await pause(seconds * 1000);
    await release();
    await expect.poll(async () => (await synod.get(route))?.text()).toBe("written");
  });

  it("once begins no work 24 s after its visitor has left, which would be cut off", async ({ expect }) => {
    await using synod = clientOf(site);
    const failFirstRun = await leaveWhileWaiting(site, synod, "spend-token", "token", "token:once");
    await pause(24_000);
    await failFirstRun();
    // The call of the visitor who has left would ask for the lock in this time.
    await pause(4_000);
    expect(await site.visit("/spend-token/token")).toBe("token");
    expect((await synod.get("token/spent"))?.text()).toBe("1");
  });

  it("work that hangs loses its lock after its visitor has left", async ({ expect }) => {
    await using synod = clientOf(site);
    const { leave } = await site.request("/hang/hung");
    await expect.poll(async () => (await synod.lockInfo("hung")).holder).not.toBeNull();

    leave();
    expect(await site.visit("/write/hung")).toBe("done");
    expect(await visitOf(site, "/hang/hung")).toEqual({ hasLeft: true, mustFinish: false });
  });

  it("a lock without a wait that is never released gets no renewal", async ({ expect }) => {
    await using synod = clientOf(site);
    expect(await site.visit("/never-release/forgotten")).toBe("done");
    await using _next = await synod.lock("forgotten", { wait: 180 });
    expect(await site.visit("/renewals")).toBe(0);
  });
});

/** @returns whether the visitor has got a ticket within 3 s. Otherwise the visitor leaves. */
async function isServed(site: Site): Promise<boolean> {
  const { leave, status } = await site.request("/tickets");
  const got = await Promise.race([status, pause(3_000)]);
  leave();
  return got === 200;
}

it("[G56] the route /tickets of a project without `waitUntil` serves impatient visitors after one has left", async (test) => {
  const project = mkdtempSync(join(tmpdir(), "synod-visitors-"));
  test.onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  unpack(readArchive("0.9.0", "project"), project);
  const site = await startSite(join(project, "src/index.ts"), "embedded");
  test.onTestFinished(site.stop);

  await using synod = clientOf(site);
  const lock = await synod.lock("tickets");
  const { leave } = await site.request("/tickets");
  await test.expect.poll(async () => (await synod.lockInfo("tickets")).waiting).toHaveLength(1);
  leave();
  await pause(500);
  await lock.release();

  const visitors = Array.from({ length: 45 }, async (_, second) => pause(second * 1000).then(() => isServed(site)));
  const served = (await Promise.all(visitors)).filter(Boolean).length;
  await test.annotate(`${served} of 45 visitors were served`);
  test.expect(served).toBeGreaterThanOrEqual(40);
});
