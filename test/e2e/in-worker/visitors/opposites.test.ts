/** What the protection against visitors who leave must not change. `stalls.test.ts` has the cases that take long. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { clientOf, leaveWhileWaiting, visitOf } from "./scenes.ts";
import { arrangements, startSite, testApp, type Site } from "./site.ts";

describe.each(arrangements)("[G56] %s", (arrangement) => {
  let site: Site;
  beforeAll(async () => {
    site = await startSite(testApp, arrangement);
  });
  afterAll(async () => site.stop());

  it.each(["write", "write-under-wait-until", "write-in-object"])(
    "the route %s outlasts its visitor",
    async (route) => {
      await using synod = clientOf(site);
      const release = await leaveWhileWaiting(site, synod, route, route);
      await release();
      await expect.poll(async () => (await synod.get(route))?.text()).toBe("written");
    },
  );

  it("the request's signal still aborts a wait", async () => {
    await using synod = clientOf(site);
    const release = await leaveWhileWaiting(site, synod, "write-with-signal", "signal");
    await expect.poll(async () => visitOf(site, "/write-with-signal/signal")).toHaveProperty("result");
    await expect.poll(async () => (await synod.lockInfo("signal")).waiting).toEqual([]);

    await release();
    expect((await synod.lockInfo("signal")).holder).toBeNull();
    expect(await synod.get("signal")).toBeNull();
  });

  it("a client takes locks in later requests than that of its option near", async () => {
    await using synod = clientOf(site);
    const release = await leaveWhileWaiting(site, synod, "write-with-first-client", "first");
    await release();
    expect(await site.visit("/write-with-first-client/second")).toBe("done");
  });
});
