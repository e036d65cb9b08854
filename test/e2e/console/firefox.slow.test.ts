/** The console's views and main jobs in Firefox. Puppeteer drives it, because Playwright needs a newer build than Debian's. */
import { execFileSync } from "node:child_process";
import { launch } from "puppeteer-core";
import { expect } from "vitest";
import { hasProgram } from "../../support/missing.ts";
import { demoViews } from "./demo-views.ts";
import { createFixture, it, undoAfterTest, useBrowser, type Fixture } from "./fixture.ts";

useBrowser();
const options = { skip: !hasProgram("firefox-esr"), timeout: 900_000 };

/** Firefox uses no proxy for 127.0.0.1. All its other requests go to a port on which nothing listens. */
const extraPrefsFirefox = {
  "network.proxy.type": 1,
  ...{ "network.proxy.socks": "127.0.0.1", "network.proxy.socks_port": 1, "network.proxy.socks5_remote_dns": true },
  ...{ "network.proxy.failover_direct": false, "network.proxy.allow_bypass": false },
  ...{ "network.dns.disabled": true, "network.trr.mode": 5 },
  ...{ "network.captive-portal-service.enabled": false, "network.connectivity-service.enabled": false },
};

async function startFirefox({ url, namespace }: Fixture) {
  const executablePath = execFileSync("sh", ["-c", "command -v firefox-esr"], { encoding: "utf8" }).trim();
  const browser = await launch({ browser: "firefox", executablePath, extraPrefsFirefox });
  const [page, errors] = [await browser.newPage(), [] as unknown[]];
  undoAfterTest(async () => browser.close().then(() => expect(errors).toEqual([])));
  page.on("pageerror", (error) => errors.push(error)).setDefaultTimeout(120_000);
  await page.setViewport({ width: 360, height: 740 });
  await page.goto(`${url}/ns/${namespace}/#/no-such-view`);
  const sees = async (text: string): Promise<unknown> =>
    page.waitForFunction((wanted) => document.body.textContent.includes(wanted), {}, text);
  async function show(view: string): Promise<void> {
    await page.evaluate(async (hash) => {
      location.hash = hash;
      await new Promise((rendered) => requestAnimationFrame(() => requestAnimationFrame(rendered)));
    }, `#/${view}`);
    await page.waitForSelector("main:has(h1):not(:has(.loading))");
  }
  const press = async (label: string, within = "main"): Promise<void> => {
    await (await page.waitForSelector(`::-p-xpath(//${within}//button[normalize-space()="${label}"])`))?.press("Enter");
  };
  return { page, sees, show, press };
}

it("shows each view without an error, at the width of a phone", options, async () => {
  const fixture = await createFixture();
  const { page, show } = await startFirefox(fixture);
  for (const view of await demoViews(fixture)) {
    await show(view);
    if (view === "watch") await page.waitForSelector("tbody tr");
    const faults = await page.evaluate(() => {
      const { scrollWidth, clientWidth } = document.documentElement;
      return [document.querySelector(".problem.bad")?.textContent ?? "", scrollWidth - clientWidth];
    });
    expect.soft(faults, view).toEqual(["", 0]);
  }
  expect(await page.evaluate(() => navigator.userAgent)).toContain("Firefox");
});

it("proposes a value, saves a key, starts a maintenance, and keeps a secret through Escape", options, async () => {
  const fixture = await createFixture();
  const { namespace, synod, ask } = fixture;
  const { page, show, sees, press } = await startFirefox(fixture);
  await show("decisions?id=lunch");
  await page.type(".proposal label + label input", "soup\n");
  await sees("Your proposal won");

  await show("new-key/a");
  await page.type("textarea", "typed");
  await press("Save");
  await sees("The value is saved");
  expect((await synod.get("a"))?.text()).toBe("typed");

  await ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3_600 });
  await show("services/web");
  await press("Start maintenance");
  await press("Start maintenance", "dialog");
  await sees("In maintenance1");

  await show("new-token");
  await page.type("main input", `${namespace}\n`);
  await sees("I have saved it");
  for (let presses = 0; presses < 3; presses += 1) await page.keyboard.press("Escape");
  await page.waitForSelector("dialog[open]");
  await press("I have saved it", "dialog");
  await page.waitForSelector("body:not(:has(dialog))");
  await sees("Created by");
});
