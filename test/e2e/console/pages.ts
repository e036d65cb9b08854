/** Opens the pages of `fixture.ts`, and resets a page after its test, so that the next test can use it. */
import type { Browser, BrowserContextOptions, Page } from "playwright-core";

const viewport = { width: 1400, height: 900 };

/**
 * The fixture's server serves this page between two tests. It clears the storage of the origin. It has the console's
 * opener policy, because Chromium starts a new renderer whenever that policy changes.
 */
export const emptyPage = {
  path: "/between-tests",
  response: [
    `<link rel="icon" href="data:,"><script>localStorage.clear(); sessionStorage.clear()</script>`,
    { headers: { "content-type": "text/html", "cross-origin-opener-policy": "same-origin" } },
  ],
} as const;

/** With late responses, a test that does not wait for the page fails on every machine, not only on a busy one. */
const delayMs = Number(process.env["SYNOD_CONSOLE_DELAY_MS"] ?? 0);

function delayResponses(ms: number): void {
  const send = window.fetch.bind(window);
  // A test may install another clock later.
  const after = window.setTimeout.bind(window);
  window.fetch = async (...request) => {
    const response = await send(...request);
    await new Promise((resolve) => after(resolve, ms));
    return response;
  };
}

/**
 * Gives each click a time that does not depend on the machine's speed. Clicks are a second apart, so that two at one
 * place are no double click. `doubleClick` sets a shorter gap.
 */
function spaceClicks(): void {
  let time = 0;
  const space = (event: MouseEvent): void => {
    time += Number(document.documentElement.dataset["clickGap"] ?? 1_000);
    Object.defineProperty(event, "timeStamp", { value: time });
  };
  addEventListener("click", space, { capture: true });
}

/**
 * Opens a page in a context of its own.
 * @param onViolation gets each directive of the content security policy that a page of the context violates.
 */
export async function openPage(
  browser: Browser,
  options: BrowserContextOptions,
  onViolation: (directive: string) => void,
): Promise<Page> {
  const context = await browser.newContext({ viewport, timezoneId: "UTC", ...options });
  context.setDefaultTimeout(Number(process.env["SYNOD_CONSOLE_TIMEOUT_MS"] ?? 120_000));
  await context.exposeFunction("reportViolation", onViolation);
  await context.addInitScript(
    `addEventListener("securitypolicyviolation", (e) => reportViolation(e.violatedDirective))`,
  );
  await context.addInitScript(spaceClicks);
  if (delayMs > 0) await context.addInitScript(delayResponses, delayMs);
  return context.newPage();
}

/**
 * Undoes what a test has done to a page and its context. A test that changes anything else, such as the scripts or the
 * permissions of a page, must pass options to `createFixture`, and so gets a page of its own.
 * @returns false if the page cannot be used again.
 */
export async function resetPage(page: Page, serverUrl: string): Promise<boolean> {
  const context = page.context();
  if (page.isClosed() || !page.url().startsWith(`${serverUrl}/`)) return false;

  for (const tab of context.pages()) if (tab !== page) await tab.close();
  for (const owner of [page, context]) {
    await owner.unrouteAll({ behavior: "ignoreErrors" });
    await owner.setExtraHTTPHeaders({});
  }
  await context.setOffline(false);
  await page.goto(serverUrl + emptyPage.path);
  for (const event of ["request", "requestfailed", "weberror"]) context.removeAllListeners(event);

  await page.setViewportSize(viewport);
  await page.mouse.move(0, 0);
  // Playwright cannot remove a clock that a test has installed.
  return page.evaluate(() => !("__pwClock" in globalThis));
}
