/** Double clicks, and the writes that a page sends. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Locator, Page, Request } from "playwright-core";
import type { Fixture } from "./fixture.ts";

/** The console reads a key with a `POST` of a transaction. */
const isWrite = (request: Request): boolean =>
  request.method() !== "GET" && request.postData()?.startsWith('{"then":[{"get"') !== true;

export const writesOf = ({ requests }: Fixture): readonly Request[] => requests.filter(isWrite);

/**
 * Clicks twice at one point, whatever is there by then.
 * @param between by default, the gap passes. The page is told that gap in any case.
 */
export async function doubleClick(
  target: Locator,
  gapMs: number,
  between: () => Promise<unknown> = async () => sleep(gapMs),
): Promise<void> {
  const page = target.page();
  await target.click();
  await Promise.all([between(), setGap(page, gapMs)]);
  await page.mouse.down();
  await page.mouse.up();
  await setGap(page, 1_000);
}

export const setGap = async (page: Page, ms: number): Promise<void> =>
  page.evaluate((gap) => void (document.documentElement.dataset["clickGap"] = `${gap}`), ms);

/** Breaks the connection of the next write, before it reaches Synod or after Synod has responded. */
export async function loseNext({ page }: Fixture, what: "request" | "response"): Promise<void> {
  let isLost = false;
  await page.route("**/*", async (route) => {
    if (isLost || !isWrite(route.request())) return route.fallback();
    isLost = true;
    if (what === "response") await route.fetch();
    return route.abort();
  });
}

/**
 * Lets Synod apply the next write, and holds its response back.
 * @returns `applied` resolves when Synod has responded. `end` loses the response, or delivers it.
 */
export async function holdNext({ page }: Fixture) {
  const [applied, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<"lost" | "delivered">()];
  let isHeld = false;
  await page.route("**/*", async (route) => {
    if (isHeld || !isWrite(route.request())) return route.fallback();
    isHeld = true;
    const response = await route.fetch();
    applied.resolve();
    return (await ended.promise) === "lost" ? route.abort() : route.fulfill({ response });
  });
  return { applied: applied.promise, end: ended.resolve };
}
