/** When the console asks, and when what it shows changes. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Page, Request } from "playwright-core";
import { expect } from "vitest";
import { op } from "../../../src/client/index.ts";
import { createFixture, it, loaded, processorMs, setHidden, type Fixture } from "./fixture.ts";

/** Lets time pass in the page, and a moment outside, in which a request would arrive. */
async function pass(page: Page, ms: number): Promise<void> {
  await page.clock.fastForward(ms);
  await sleep(300);
}

/** Stops the clock of the page. Only `pass` moves it afterwards. An attempt fails if its time has passed meanwhile. */
async function stopClock(page: Page): Promise<void> {
  await expect.poll(async () => page.clock.pauseAt((await page.evaluate(() => Date.now())) + 3_000)).toBeUndefined();
}

const putMany = async ({ synod }: Fixture, prefix: string, count: number): Promise<unknown> =>
  synod.batch(Array.from({ length: count }, (_, at) => op.put(`${prefix}${at}`, "value")));

it("tells empty, forbidden, unreachable and loading apart", async () => {
  const { url, namespace, page, context, show, sees, button, ask } = await createFixture();
  await show("leases");
  await sees("Nothing here");
  await context.setOffline(true);
  await button("Refresh").click();
  await sees("Synod is unreachable");
  await context.setOffline(false);
  await page.route("**/schedules?*", () => undefined);
  await page.getByRole("link", { name: "Schedules" }).click();
  await sees("Loading…");
  expect(await page.locator("main").innerText()).not.toMatch(/Nothing here|unreachable|Not allowed/);
  const rules = [{ ns: namespace, on: "keys", may: ["read"] }];
  const { secret } = await ask<{ secret: string }>("POST", "/tokens", { name: namespace, rules });
  await page.goto(`${url}/tools/synod/ns/${namespace}#/locks/a`);
  await page.getByLabel("API token").fill(secret);
  await button("Sign in").click();
  await sees("Not allowed");
  expect(await page.locator("main").innerText()).not.toMatch(/Nothing here|unreachable|Loading/);
});

it("renders at most 4 times a second at 200 changes a second, and answers input", { timeout: 300_000 }, async () => {
  const seconds = Number(process.env["SYNOD_CONSOLE_SECONDS"] ?? 4);
  const fixture = await createFixture();
  const { page, show, rows, synod, sees } = fixture;
  await show("watch");
  const renderings = await page.evaluateHandle(() => {
    const times: number[] = [];
    const all = { subtree: true, childList: true, characterData: true };
    new MutationObserver(() => times.push(performance.now())).observe(document.body, all);
    return times;
  });
  const began = performance.now();
  for (let tick = 0; tick < 10 * seconds; tick += 1) await Promise.all([putMany(fixture, "key-", 20), sleep(100)]);
  await synod.put("last", "");
  await sees("last");
  const elapsedSeconds = (performance.now() - began) / 1000;
  expect((await renderings.jsonValue()).length).toBeLessThanOrEqual(4 * elapsedSeconds);
  expect(await rows.count()).toBe(200);
  await page.getByLabel("Prefix").focus();
  const text = "some/prefix/";
  const type = async (): Promise<unknown> => Promise.all([putMany(fixture, "key-", 200), page.keyboard.type(text)]);
  expect((await processorMs(page, type)) / text.length).toBeLessThan(100);
});

it("loads in eight tabs, with a stream only in the visible one, and misses no change", async () => {
  const { url, namespace, context, synod } = await createFixture();
  const open = new Set<Request>();
  context.on("request", (request) => {
    if (request.url().includes("/watch")) open.add(request);
  });
  context.on("requestfailed", (request) => void open.delete(request));
  const tabs: Page[] = [];
  for (let at = 0; at < 8; at += 1) {
    const [previous, tab] = [tabs.at(-1), await context.newPage()];
    if (previous !== undefined) await setHidden(previous, true);
    tabs.push(tab);
    await tab.goto(`${url}/ns/${namespace}/#/watch`);
    await loaded(tab);
    await expect.poll(() => [...open].map((request) => tabs.indexOf(request.frame().page()))).toEqual([at]);
  }
  await synod.put("while-hidden", "");
  const first = tabs[0] as Page;
  await setHidden(first, false);
  await first.getByRole("link", { name: "while-hidden" }).waitFor();
});

it("asks nothing while hidden, shows the age of old data, and asks at once when shown", async () => {
  const { page, show, requests, synod, sees } = await createFixture();
  await page.clock.install();
  await show("keys");
  await setHidden(page, true);
  await stopClock(page);
  await synod.put("new", "");
  requests.length = 0;
  await pass(page, 30_000);
  expect(requests).toEqual([]);
  const released = Promise.withResolvers<void>();
  await page.route("**/kv?*", async (route) => released.promise.then(async () => route.continue()));
  await setHidden(page, false);
  // The clock stands, so no timer has caused this request.
  await expect.poll(() => requests.length).toBe(1);
  await sees(/as of .*, \d+\s(s|min.*)\sago/);
  released.resolve();
  await page.getByRole("link", { name: "new", exact: true }).waitFor();
  expect(await page.locator(".freshness").innerText()).not.toContain("ago");
});

it("polls more slowly after a minute without input, and stops after 15 minutes", async () => {
  const { page, show, requests, sees } = await createFixture();
  await page.clock.install();
  await show("keys");
  await stopClock(page);
  const fresh = async (): Promise<void> => {
    const now = await page.evaluate(() => new Date().toISOString());
    await page.locator(`.freshness time[datetime="${now}"]`).waitFor();
  };
  await page.keyboard.press("r");
  await fresh();
  await pass(page, 3_000);
  await fresh();
  await pass(page, 60_000);
  await fresh();
  requests.length = 0;
  await pass(page, 14_000);
  expect(requests).toEqual([]);
  await pass(page, 1_000);
  await fresh();
  await pass(page, 14 * 60_000);
  await sees("Stopped without input");
  requests.length = 0;
  await pass(page, 3_600_000);
  expect(requests).toEqual([]);
  await page.mouse.move(5, 5);
  await fresh();
});

it("moves nothing while a row is pointed at, focused or selected, or the view is paused", async () => {
  const { page, show, synod, rows, sees } = await createFixture();
  await page.clock.install();
  await synod.put("z", "");
  await show("keys");
  await stopClock(page);
  const link = rows.last().getByRole("link");
  const focus = async (): Promise<void> => link.focus();
  const select = async (): Promise<void> => rows.last().locator(".number").first().selectText();
  const pause = async (): Promise<void> => page.keyboard.press("p");
  const ways: readonly (readonly [hold: () => Promise<void>, heldMs: number, release: () => Promise<void>])[] = [
    [async () => link.hover(), 9_999, async () => page.mouse.move(5, 5)],
    // A pointer that does not move holds nothing after 10 s, and the focus after a minute.
    [async () => link.hover(), 9_999, async () => pass(page, 1)],
    [focus, 59_999, async () => link.blur()],
    [select, 59_999, async () => page.evaluate(() => getSelection()?.empty())],
    [pause, 600_000, pause],
    [focus, 59_999, async () => pass(page, 1)],
  ];
  for (const [at, [hold, heldMs, release]] of ways.entries()) {
    await page.keyboard.press("Shift");
    await hold();
    await sees("Paused");
    const box = await link.boundingBox();
    await synod.put(`a${at}`, "");
    await pass(page, heldMs);
    expect([await rows.count(), await link.boundingBox()]).toEqual([at + 1, box]);
    await release();
    await expect.poll(async () => rows.count()).toBe(at + 2);
  }
});

it("shows a failure only in its own panel, with its code and a retry", async () => {
  const { page, show, button, sees } = await createFixture();
  const json = { code: "internal", detail: "a bug", retryable: false };
  const clocks = page.locator("section", { hasText: "Clocks" });
  for (const [response, text] of [
    [{ status: 500, json }, "500 · internal"],
    [{ json: {} }, "internal"],
  ] as const) {
    await page.route("**/time/regions", async (route) => route.fulfill(response));
    await show("keys");
    await show("");
    await sees("All 3 regions work");
    expect(await page.locator(".problem").count()).toBe(1);
    expect(await clocks.locator(".problem").innerText()).toContain(text);
    await page.unrouteAll();
    await button("Retry", clocks).click();
    await clocks.getByRole("table").waitFor();
  }
});

it("keeps the position while changes arrive below the top, and counts them", async () => {
  const fixture = await createFixture();
  const { page, show, rows, button } = fixture;
  await show("watch");
  await putMany(fixture, "old-", 60);
  await expect.poll(async () => rows.count()).toBe(60);
  await page.evaluate(() => scrollTo(0, 900));
  const row = rows.filter({ hasText: "old-30" });
  const box = await row.boundingBox();
  await putMany(fixture, "new-", 12);
  await button("12 new").waitFor();
  expect([await row.boundingBox(), await page.evaluate(() => scrollY)]).toEqual([box, 900]);
  await button("12 new").click();
  await expect.poll(async () => rows.count()).toBe(72);
  expect(await rows.first().innerText()).toContain("new-");
});
