/** `examples/sale`, started as its guide says, and the library in its page. It shares the console's browser. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync } from "node:fs";
import { createServer, request as sendRequest } from "node:http";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type * as Library from "../../../src/client/index.ts";
import { findPort } from "../../../src/launcher/ports.ts";
import { served } from "../../support/served.ts";
import { createFixture, it, rootToken, undoAfterTest, violationsOf } from "./fixture.ts";
import { leaveAndReturn, pageWithHistory, valueIn } from "./history.ts";
import { projectWithPackage } from "./project.ts";

interface Sale {
  readonly appUrl: string;
  readonly synodUrl: string;
  readonly pageToken: string;
}

async function startSale(seconds: number): Promise<Sale> {
  const cwd = await projectWithPackage();
  cpSync(resolve(import.meta.dirname, "../../../examples/sale"), join(cwd, "sale"), { recursive: true });
  const child = spawn(process.execPath, ["sale/start.mjs", String(seconds), String(await findPort())], {
    cwd,
    env: { ...process.env, SYNOD_TOKEN: rootToken },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  undoAfterTest(async () => {
    child.kill("SIGINT");
    await ended;
  });
  for await (const line of createInterface(child.stdout)) {
    const appUrl = /Open (http.*)/.exec(line)?.[1];
    if (appUrl === undefined) continue;
    child.stdout.resume();
    const { url, token } = (await (await fetch(`${appUrl}/sale`)).json()) as { url: string; token: string };
    return { appUrl, synodUrl: url, pageToken: token };
  }
  throw new Error("the example has ended");
}

/**
 * Starts an HTTP proxy for the browser, which reaches only the sale. It counts the preflights, because Playwright does
 * not report them, and its interception of requests would change them.
 */
async function startProxy({ appUrl, synodUrl }: Sale): Promise<{ server: string; preflights: readonly string[] }> {
  const preflights: string[] = [];
  const proxy = await served(
    createServer((request, response) => {
      const { method, headers } = request;
      const url = new URL(request.url ?? "", "http://127.0.0.1");
      if (![appUrl, synodUrl].includes(url.origin)) return void response.writeHead(403).end();
      if (method === "OPTIONS") preflights.push(url.pathname);
      const forwarded = sendRequest(url, { method, headers, agent: false }, (answer) => {
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
      });
      request.pipe(forwarded.on("error", () => response.destroy()));
      response.on("close", () => forwarded.destroy());
    }),
  );
  undoAfterTest(proxy.stop);
  return { server: proxy.url, preflights };
}

/** Sets the machine's clock an hour ahead. */
function imitateWrongClock(): void {
  const now = Date.now.bind(Date);
  Date.now = () => now() + 3_600_000;
}

const shown = (tab: Page, selector: string) => expect.poll(async () => tab.textContent(selector));

async function buy(tab: Page, order: string): Promise<void> {
  await tab.getByLabel("Your order number").fill(order);
  await tab.getByRole("button", { name: "Buy" }).click();
}

it("the sale shows its winner in two tabs, and ten proposals of a page need one preflight", async () => {
  const sale = await startSale(900);
  const { server, preflights } = await startProxy(sale);
  const { page: first, context } = await createFixture({ proxy: { server } });
  const second = await context.newPage();
  await second.addInitScript(imitateWrongClock);
  for (const tab of [first, second]) {
    await tab.goto(sale.appUrl);
    await shown(tab, "[role=timer]").toMatch(/^The sale closes in \d{3}\.\d s/);
    await shown(tab, "output").toBe("Nobody has the ticket.");
  }

  const order = "<b>Zoë</b> & <img src=x>";
  await buy(first, order);
  await shown(first, "[role=alert]").toBe("The ticket is yours.");
  // Two buyers can enter the same number.
  await buy(second, order);
  await shown(second, "[role=alert]").toBe("Someone else was faster.");
  for (const tab of [first, second]) {
    await shown(tab, "output").toBe(`Order ${order} has the ticket.`);
    expect(await tab.locator("output *").count()).toBe(0);
  }
  expect(new Set(preflights)).toEqual(new Set(["/time", "/decisions/ticket"]));
  expect(await violationsOf(first)).toEqual([]);

  const before = preflights.length;
  const wins = await second.evaluate(
    async ({ url, token }) => {
      // Vitest would rewrite an `import` in this function.
      const { Synod } = await (window.eval('import("synod")') as Promise<typeof Library>);
      const synod = new Synod(url, { token, timeout: 120 });
      let count = 0;
      for (let seat = 0; seat < 10; seat += 1) if ((await synod.decide(`seats/${seat}`, "Ada")).yours) count += 1;
      return count;
    },
    { url: sale.synodUrl, token: rootToken },
  );
  expect(wins).toBe(10);
  expect(preflights.slice(before)).toEqual(["/decisions"]);
});

it("the sale shows its winner after the back button", async () => {
  const { appUrl } = await startSale(900);
  const page = await pageWithHistory();
  await page.goto(appUrl);
  await shown(page, "[role=timer]").toMatch(/^The sale closes in/);

  await leaveAndReturn(page, `${appUrl}/sale`);
  await fetch(`${appUrl}/buy`, { method: "POST", body: "7" });
  const text = async (): Promise<unknown> => valueIn(page, "document.body.innerText");
  await expect.poll(text).toMatch(/The sale closes in[^]*Order 7 has the ticket/);
});

it("a winner of the sale whose reply was lost learns the result after the deadline", async () => {
  const seconds = 10;
  const { appUrl } = await startSale(seconds);
  const click = async (buyerId: string): Promise<string> =>
    (await fetch(`${appUrl}/buy`, { method: "POST", headers: { "buyer-id": buyerId }, body: "Ada" })).text();
  await Promise.all([click("ada"), setTimeout(1_000 * seconds)]);
  expect([await click("ada"), await click("bob")]).toEqual(["The ticket is yours.", "Someone else was faster."]);
});

it("the sale refuses a late click, and the page's token can neither propose nor revoke itself", async () => {
  const { appUrl, synodUrl, pageToken } = await startSale(0);
  const { page, button } = await createFixture();
  await page.goto(appUrl);
  await shown(page, "[role=timer]").toBe("The sale has closed.");
  expect(await button("Buy").isDisabled()).toBe(true);
  // A visitor can put an enabled button into the page.
  await page.evaluate(() => document.querySelector("form")?.insertAdjacentHTML("beforeend", "<button>Try</button>"));
  await page.getByLabel("Your order number").fill("7");
  await button("Try").click();
  await shown(page, "[role=alert]").toBe("Too late: the sale has closed.");

  const statusOf = async (method: string, path: string): Promise<number> =>
    (await fetch(synodUrl + path, { method, headers: { authorization: `Bearer ${pageToken}` } })).status;
  expect({
    propose: await statusOf("PUT", "/decisions/ticket"),
    revoke: await statusOf("DELETE", "/tokens/self"),
    read: await statusOf("GET", "/decisions/ticket"),
  }).toEqual({ propose: 403, revoke: 403, read: 404 });
});
