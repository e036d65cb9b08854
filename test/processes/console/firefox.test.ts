/** The console's views and main jobs in Firefox, which Playwright drives over WebDriver BiDi. */
import { execFileSync } from "node:child_process";
import { firefox, type Browser } from "playwright-core";
import { expect } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { demoViews } from "./demo-views.ts";
import { createFixture, it, sidewaysPixels, undoAfterTest, useBrowser, type Fixture } from "./fixture.ts";

useBrowser();
const skip = !hasProgram("firefox-esr");

/** Firefox uses no proxy for 127.0.0.1. All its other requests go to a port on which nothing listens. */
const firefoxUserPrefs = {
  "network.proxy.type": 1,
  ...{ "network.proxy.socks": "127.0.0.1", "network.proxy.socks_port": 1, "network.proxy.socks5_remote_dns": true },
  ...{ "network.proxy.failover_direct": false, "network.proxy.allow_bypass": false },
  ...{ "network.dns.disabled": true, "network.trr.mode": 5 },
  ...{ "network.captive-portal-service.enabled": false, "network.connectivity-service.enabled": false },
};

async function firefoxFixture(): Promise<Fixture> {
  const executablePath = execFileSync("sh", ["-c", "command -v firefox-esr"], { encoding: "utf8" }).trim();
  const browser: Browser = await firefox.launch({ channel: "moz-firefox", executablePath, firefoxUserPrefs });
  undoAfterTest(async () => browser.close());
  // Firefox cannot emulate media features.
  const media = { colorScheme: null, reducedMotion: null, forcedColors: null, contrast: null };
  return createFixture(media, undefined, browser);
}

it("shows each view without an error, also at the width of a phone", { skip, timeout: 900_000 }, async () => {
  const fixture = await firefoxFixture();
  const { page, show } = fixture;
  await page.setViewportSize({ width: 360, height: 740 });
  for (const view of await demoViews(fixture)) {
    await show(view);
    if (view === "watch") await fixture.rows.first().waitFor();
    expect
      .soft([await page.locator(".problem.bad").allInnerTexts(), await sidewaysPixels(page)], view)
      .toEqual([[], 0]);
  }
  expect(await page.evaluate(() => navigator.userAgent)).toContain("Firefox");
});

it("proposes a value, edits a key, starts a maintenance, and keeps a secret through Escape", { skip }, async () => {
  const { namespace, synod, page, show, button, confirm, sees, ask } = await firefoxFixture();
  await show("decisions");
  await page.getByRole("textbox", { name: "Id", exact: true }).fill("lunch");
  await page.getByRole("textbox", { name: "Value" }).fill("soup");
  await page.keyboard.press("Enter");
  await sees("Your proposal won");

  await show("new-key/a");
  await page.locator("textarea").fill("typed");
  await button("Save").click();
  await button("Edit").waitFor();
  expect((await synod.get("a"))?.text()).toBe("typed");

  await ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3_600 });
  await show("services/web");
  await confirm("Start maintenance");
  await sees("In maintenance1");

  await show("new-token");
  await page.getByLabel("Name", { exact: true }).fill(namespace);
  await button("Create").click();
  await button("I have saved it").waitFor();
  for (let presses = 0; presses < 3; presses += 1) await page.keyboard.press("Escape");
  await button("I have saved it").click();
  await sees("Created by");
});
