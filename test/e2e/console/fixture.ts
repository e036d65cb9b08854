/** What the tests of the console share: one browser and one Synod, and for each test a page and a namespace. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import axe from "axe-core";
import type { Browser, BrowserContext, BrowserContextOptions, Locator, Page, Request } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it as anyTest } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { startSingle, type Single } from "../../../src/launcher/single.ts";
import { chromiumPath, noChromium, startHeadlessShell } from "./chromium.ts";
import { emptyPage, openPage, resetPage } from "./pages.ts";
import { isMissing } from "../../support/missing.ts";

export const it = anyTest.skipIf(isMissing(chromiumPath === undefined ? noChromium : null));

/** Below this path, and for a request with the header `x-guarded`, the same Synod demands an API token. */
export const guardedPrefix = "/tools/synod";
export const rootToken = "the-root-token-of-the-console";

const packaged = JSON.stringify(resolve(import.meta.dirname, "../../../workers/package.ts"));
const worker = `import synod, { under } from ${packaged};
export { Acceptor, Checker, Clock, Replica } from ${packaged};
let guarded;
export default {
  fetch(request, env, ctx) {
    if (request.url.endsWith("${emptyPage.path}")) return new Response(...${JSON.stringify(emptyPage.response)});
    guarded ??= { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: "${rootToken}" };
    if (request.headers.has("x-guarded")) return synod.fetch(request, guarded, ctx);
    return under("${guardedPrefix}", request, guarded, ctx) ?? synod.fetch(request, env, ctx);
  },
};`;

interface Shared {
  readonly browser: Browser;
  readonly server: Single;
  /** Empty pages that earlier tests have used. */
  readonly idlePages: Page[];
}

let shared: Shared | undefined;
const atEnd: (() => unknown)[] = [];
const afterTest: (() => unknown)[] = [];
const faults: string[] = [];
let count = 0;

async function startShared(): Promise<void> {
  if (chromiumPath === undefined) return;
  const directory = mkdtempSync(join(tmpdir(), "synod-console-"));
  atEnd.push(() => rmSync(directory, { recursive: true }));
  const entry = join(directory, "worker.js");
  writeFileSync(entry, worker);
  const server = await startSingle({ dataDir: join(directory, "data"), port: 0, entry });
  atEnd.push(server.stop);
  const browser = await startHeadlessShell();
  atEnd.push(async () => browser.close());
  shared = { browser, server, idlePages: [] };
}

/** Each test file must call this. Files can share a worker, and this module is then loaded only for the first one. */
export function useBrowser(): void {
  beforeAll(startShared);
  afterEach(async () => {
    for (const undo of afterTest.splice(0).toReversed()) await undo();
    expect(faults.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    shared = undefined;
    for (const undo of atEnd.splice(0).toReversed()) await undo();
  });
}

export const undoAfterTest = (undo: () => unknown): void => void afterTest.push(undo);

export interface Fixture {
  /** The address of the server. */
  readonly url: string;
  readonly namespace: string;
  readonly synod: Synod;
  readonly context: BrowserContext;
  readonly page: Page;
  /** All requests of the console to the API. */
  readonly requests: Request[];
  /** Goes to a view in the test's namespace, and waits until it has loaded. */
  readonly show: (view: string) => Promise<void>;
  /** Asks the HTTP API directly. */
  readonly ask: <Json>(method: string, path: string, body?: object) => Promise<Json>;
  readonly button: (name: string, within?: Locator) => Locator;
  /** Clicks a button, and then the one with the same name in its dialog. */
  readonly confirm: (name: string, within?: Locator) => Promise<void>;
  /** Waits until the view has this text. */
  readonly sees: (text: string | RegExp) => Promise<void>;
  readonly rows: Locator;
}

const noteViolation = (directive: string): void => void faults.push(directive);

async function ownPage(browser: Browser, options: BrowserContextOptions): Promise<Page> {
  const page = await openPage(browser, options, noteViolation);
  afterTest.push(async () => page.context().close());
  return page;
}

/** Uses the page of an earlier test again, because a new one costs about a second of processor time. */
async function borrowPage({ browser, server, idlePages }: Shared): Promise<Page> {
  const page = idlePages.pop() ?? (await openPage(browser, {}, noteViolation));
  afterTest.push(async () => {
    if (await resetPage(page, server.url)) idlePages.push(page);
    else await page.context().close();
  });
  return page;
}

/** A test fails if its page throws, or violates the content security policy. */
export async function createFixture(
  options: BrowserContextOptions = {},
  server?: string,
  browser?: Browser,
): Promise<Fixture> {
  if (shared === undefined) throw new Error("the browser has not started: the test file must call useBrowser");
  const [url, namespace] = [server ?? shared.server.url, `console-${(count += 1)}`];
  const synod = new Synod(url, { namespace, timeout: 120 });
  afterTest.push(async () => synod.close());
  const isPlain = Object.keys(options).length === 0 && server === undefined && browser === undefined;
  const page = isPlain ? await borrowPage(shared) : await ownPage(browser ?? shared.browser, options);
  const context = page.context();
  const requests: Request[] = [];
  context.on("request", (request) => {
    if (request.resourceType() === "fetch") requests.push(request);
  });
  context.on("weberror", (error) => void faults.push(String(error.error().stack)));
  const button: Fixture["button"] = (name, within) => (within ?? page).getByRole("button", { name, exact: true });
  return {
    ...{ url, namespace, synod, context, page, requests, button },
    rows: page.locator("tbody tr"),
    async show(view) {
      await page.goto(`${url}/ns/${namespace}/#/${view}`);
      await loaded(page);
    },
    async ask<Json>(method: string, path: string, body?: object) {
      const init = body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
      const response = await fetch(`${url}/ns/${namespace}${path}`, { method, ...init });
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as Json;
    },
    async confirm(name, within) {
      await button(name, within).click();
      await button(name, page.getByRole("dialog")).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    },
    sees: async (text) => page.locator("main:visible", { hasText: text }).waitFor(),
  };
}

export async function loaded(page: Page): Promise<void> {
  // The page renders a new address in a later task.
  await page.evaluate(async () => new Promise((rendered) => requestAnimationFrame(rendered)));
  await page.locator("main:visible h1").waitFor();
  await page.locator("main:visible .loading").first().waitFor({ state: "detached" });
}

/** Playwright keeps each page visible, so this sets what the console reads. */
export const setHidden = async (page: Page, hidden: boolean): Promise<void> =>
  page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden);

export const sidewaysPixels = async (page: Page): Promise<number> =>
  page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);

/** The processor time of the page's thread for some work, in ms. Other programs on the machine do not add to it. */
export async function processorMs(page: Page, work: () => Promise<unknown>): Promise<number> {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const read = async (): Promise<number> =>
    (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration")?.value ?? NaN;
  const before = await read();
  await work();
  const ms = 1000 * ((await read()) - before);
  await session.detach();
  return ms;
}

/** What axe finds: with all rules in the light scheme, and with those about colours in the dark one. */
export async function violationsOf(page: Page): Promise<readonly string[]> {
  if (await page.evaluate(() => !("axe" in window))) await page.evaluate(axe.source);
  const found: string[] = [];
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    const options: axe.RunOptions =
      colorScheme === "dark"
        ? { runOnly: ["color-contrast", "link-in-text-block"] }
        : { rules: { "target-size": { enabled: true } } };
    const violations = await page.evaluate(async (given) => {
      const inPage = (window as unknown as { axe: typeof axe }).axe;
      const results = await inPage.run({ ...given, resultTypes: ["violations"] });
      return results.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
    }, options);
    found.push(...violations.map((text) => `${colorScheme} ${text}`));
  }
  return found;
}

/** The page keeps an announcement only for some seconds. */
export async function announcements({ page }: Fixture): Promise<() => Promise<string>> {
  const texts = await page.locator(".announcer").evaluateHandle((region) => {
    const all: string[] = [];
    const changes = { subtree: true, childList: true, characterData: true };
    new MutationObserver(() => all.push(region.textContent)).observe(region, changes);
    return all;
  });
  return async () => (await texts.jsonValue()).join("\n");
}
