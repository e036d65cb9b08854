/** The quiz of docs/guides/web-page.md, built from the guide's text in the project of `synod init`. */
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { userEnvironment, whileServing } from "../../../scripts/package/new-project.ts";
import { Synod } from "../../../src/client/index.ts";
import { blocksOf } from "../support/manual-page.ts";
import { it, rootToken, violationsOf } from "./fixture.ts";
import { leaveAndReturn, pageWithHistory, valueIn } from "./history.ts";
import { asOnOldPhone, useOfLibrary } from "./old-phone.ts";
import { projectWithPackage } from "./project.ts";

const root = resolve(import.meta.dirname, "../../..");

function blockWith(marker: string): string {
  const block = blocksOf("docs/guides/web-page.md").find(({ text }) => text.includes(marker));
  if (block === undefined) throw new Error(`the guide has no block with ${marker}`);
  return block.text;
}

/** Follows the guide, but demands a token as a deployment does. */
async function createQuiz(): Promise<string> {
  const project = await projectWithPackage();
  const edit = (path: string, change: (text: string) => string): void =>
    writeFileSync(join(project, path), change(readFileSync(join(project, path), "utf8")));
  for (const path of ["src", "wrangler.jsonc"]) {
    cpSync(join(root, "examples/worker", path), join(project, path), { recursive: true });
  }
  const wrangler = `"${process.execPath}" "${join(root, "node_modules/wrangler/bin/wrangler.js")}"`;
  const dev = `${wrangler} dev --var SYNOD_TOKEN:${rootToken} --var SYNOD_TRACE_URL:`;
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module", scripts: { dev } }));

  edit("wrangler.jsonc", (text) => text.replace("{\n", () => `{\n${blockWith('"assets"')}`));
  execFileSync("sh", ["-ec", blockWith("mkdir")], { cwd: project });
  // The question stays open for the whole test, even on a slow machine.
  const routes = blockWith("app.put(").replace("ttl: 30", "ttl: 900");
  edit("src/index.ts", (text) => text.replace("export default app", (last) => routes + last));
  writeFileSync(join(project, "public/quiz.html"), blockWith("<!doctype html>"));
  writeFileSync(join(project, "public/time.html"), blockWith("document.body"));
  return project;
}

const textIn = async (page: Page, selector: string): Promise<unknown> =>
  valueIn(page, `document.querySelector("${selector}").textContent`);

/** Waits until the page shows the true seconds until `closesAt`. */
async function expectCountdown(page: Page, closesAt: number): Promise<void> {
  const errorMs = async (): Promise<number> => {
    const seconds = Number(await textIn(page, "[role=timer]"));
    return Math.abs(closesAt - Date.now() - 1000 * seconds);
  };
  await expect.poll(errorMs).toBeLessThan(500);
}

/** To the page, this looks like a locked screen: its two clocks move apart, and the network returns later. */
const jumpOffline = `{
  const [now, send] = [Date.now, fetch];
  const online = new Promise((resolve) => (window.goOnline = resolve));
  Date.now = () => now() + 600_000;
  window.fetch = (...request) => online.then(() => send(...request));
}`;

async function answer(page: Page, text: string): Promise<void> {
  await valueIn(page, `document.querySelector("input").value = "${text}"; document.querySelector("button").click()`);
}

it("the guide's quiz counts down through a jump of the clock and the back button, also on an old phone, and refuses a late answer", async () => {
  const project = await createQuiz();
  await whileServing(project, userEnvironment(project), async (served) => {
    const url = served.replace("localhost", "127.0.0.1");
    await using synod = new Synod(`${url}/synod`, { token: rootToken, timeout: 120 });
    const page = await pageWithHistory();
    await page.addInitScript("{ const now = Date.now; Date.now = () => now() - 3_600_000; }");

    await page.goto(`${url}/time`);
    const shownErrorMs = async (): Promise<number> =>
      Math.abs(Date.now() - Date.parse(String(await textIn(page, "body"))));
    await expect.poll(shownErrorMs).toBeLessThan(600_000);

    // Without the time, the page must say so instead of waiting in silence.
    await page.route("**/synod/time?*", async (route) => route.fulfill({ status: 404 }));
    await page.goto(`${url}/quiz`);
    await expect.poll(async () => textIn(page, "output")).toMatch(/^Please reload the page/);
    await page.unrouteAll();
    await page.reload();
    expect(await textIn(page, "h1")).toBe("No question is open.");

    const question = "What is <b>6</b> times 7?";
    await fetch(`${url}/questions/1`, { method: "PUT", body: question });
    const closesAt = (await synod.get("questions/1"))?.expires ?? NaN;
    await expectCountdown(page, closesAt);
    expect(await textIn(page, "h1")).toBe(question);
    expect(await violationsOf(page)).toEqual([]);

    await valueIn(page, jumpOffline);
    await expect.poll(async () => textIn(page, "[role=timer]")).toBe("…");
    await valueIn(page, "goOnline()");
    await expectCountdown(page, closesAt);

    await leaveAndReturn(page, `${url}/`);
    const restored = await textIn(page, "[role=timer]");
    await expect.poll(async () => textIn(page, "[role=timer]")).not.toBe(restored);
    await expectCountdown(page, closesAt);
    await answer(page, "42");
    await expect.poll(async () => textIn(page, "output")).toBe("Your answer counts.");

    // A second visitor has an old phone.
    const phone = await (await page.context().browser()?.newContext())?.newPage();
    if (phone === undefined) throw new Error("the page has no browser");
    await phone.addInitScript(asOnOldPhone);
    await phone.goto(`${url}/quiz`);
    await expectCountdown(phone, closesAt);
    expect(await valueIn(phone, "[typeof URL.parse, typeof Temporal]")).toEqual(["undefined", "undefined"]);
    await valueIn(phone, `${useOfLibrary(rootToken)}.catch(String).then((results) => (window.results = results))`);
    await expect.poll(async () => valueIn(phone, "window.results")).not.toBeNull();
    expect(await valueIn(phone, "results")).toEqual(["größer", "größer", 1, "größer", 200]);

    await synod.put("questions/1", question, { ttl: 1 });
    await expect.poll(async () => synod.get("questions/1")).toBeNull();
    await answer(page, "41");
    await expect.poll(async () => textIn(page, "output")).toBe("Too late.");
    expect((await synod.list("answers/1/")).entries.map((entry) => entry.text())).toEqual(["42"]);
  });
});
