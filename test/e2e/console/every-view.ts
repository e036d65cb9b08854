/** What must hold in every view, with the data of the demo. */
import { expect } from "vitest";
import { demoViews, forms } from "./demo-views.ts";
import { createFixture, it, sidewaysPixels, violationsOf } from "./fixture.ts";

// One walk checks four properties, because loading the views takes most of its time.
it("each view only reads, dates its data, obeys the policy, and is accessible", { timeout: 900_000 }, async () => {
  const fixture = await createFixture();
  const { url, page, show, requests, button } = fixture;
  const views = await demoViews(fixture);
  // The fixture fails the test after any violation of this policy.
  expect((await page.goto(url))?.headers()["content-security-policy"]).toBe(
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  );
  for (const view of views) {
    await show(view);
    expect.soft(await page.locator(".problem.bad").allInnerTexts(), view).toEqual([]);
    if (view === "") await fixture.sees(/Dead jobs: emails.*Stalled queue: thumbnails.*Unhealthy service: payments/s);
    if (view === "watch") await fixture.rows.first().waitFor();
    if (!forms.includes(view)) {
      const time = page.locator(".freshness time");
      // While the view is paused, only the key can have caused newer data.
      await page.keyboard.press("p");
      const before = await time.getAttribute("datetime");
      await page.keyboard.press("r");
      await expect.poll(async () => time.getAttribute("datetime"), { message: view }).not.toBe(before);
    }
    expect.soft(await violationsOf(page), view).toEqual([]);
    expect.soft(await page.locator("table:not(:has(caption))").count(), view).toBe(0);
    await page.setViewportSize({ width: 320, height: 640 });
    await expect.poll(async () => sidewaysPixels(page), { message: view }).toBe(0);
    if (["", "queues/emails"].includes(view)) expect.soft(await violationsOf(page), `narrow ${view}`).toEqual([]);
    await page.setViewportSize({ width: 1400, height: 900 });
    if (!forms.includes(view)) await page.keyboard.press("p");
  }
  const writes = requests.filter((one) => one.method() !== "GET");
  const reading = /\/txn \{"then":\[\{"get":\{[^{}]*\}\}\]\}$/;
  expect(writes.map((one) => `${one.url()} ${one.postData()}`).filter((text) => !reading.test(text))).toEqual([]);

  await show("queues/emails");
  for (const opener of [button("Retry all"), button("Settings"), page.locator(".namespace")]) {
    await opener.click();
    await page.getByRole("dialog").waitFor();
    expect.soft(await violationsOf(page)).toEqual([]);
    await page.keyboard.press("Escape");
  }
});

it("works with the keyboard alone, and its shortcuts can be switched off", async () => {
  const { synod, page, show, button, sees } = await createFixture();
  await synod.put("a", "");
  await show("");
  const focused = async (): Promise<string> => page.evaluate(() => document.activeElement?.outerHTML ?? "");
  await page.keyboard.press("Tab");
  expect(await focused()).toContain("Skip to the content");
  await page.keyboard.type("gk");
  await expect.poll(focused).toMatch(/^<h1.*>Keys</);
  await page.keyboard.type("/go");
  expect(await page.getByLabel("Prefix").inputValue()).toBe("go");
  await page.keyboard.press("Tab");
  await page.keyboard.type("?");
  await button("Dark").press("Enter");
  expect(await page.evaluate(() => getComputedStyle(document.documentElement).colorScheme)).toBe("dark");
  await button("Off").press("Enter");
  await page.keyboard.press("Escape");
  await expect.poll(focused).toContain(">Apply<");
  await page.keyboard.type("gl");
  await sees("Folders and keys");
  expect(page.url()).toMatch(/#\/keys$/);
});
