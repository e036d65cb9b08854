/** The back button of a browser that keeps the pages which its visitor has left. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { startChromium } from "./chromium.ts";
import { undoAfterTest } from "./fixture.ts";

/** Opens a page in a browser of its own. */
export async function pageWithHistory(): Promise<Page> {
  const browser = await startChromium(true);
  undoAfterTest(async () => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  return page;
}

/**
 * Runs an expression in the page. Playwright's own methods cannot reach a page that the back button has restored.
 * @returns null while the page is being replaced.
 */
export async function valueIn(page: Page, expression: string): Promise<unknown> {
  const session = await page.context().newCDPSession(page);
  const evaluated = await session.send("Runtime.evaluate", { expression, returnByValue: true }).catch(() => null);
  await session.detach().catch(() => undefined);
  return evaluated?.result.value ?? null;
}

/** Goes to another address and back, and checks that the browser has restored the page instead of loading it. */
export async function leaveAndReturn(page: Page, elsewhere: string): Promise<void> {
  await page.evaluate(() =>
    addEventListener("pageshow", ({ persisted }) => persisted && sessionStorage.setItem("restored", "yes")),
  );
  await page.goto(elsewhere);
  await valueIn(page, "history.back()");
  await expect.poll(async () => valueIn(page, "sessionStorage.restored")).toBe("yes");
}
