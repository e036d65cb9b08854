/** `npm run suite -- site`: uses the website in the `chromium` on the PATH, or in the browser that `CHROMIUM` names. */
import assert from "node:assert/strict";
import { execFileSync, execSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { chromium } from "playwright-core";
import { questions } from "./questions.ts";
import { server, url } from "./serve.ts";

const browser = await chromium.launch({
  executablePath: process.env["CHROMIUM"] ?? execSync("command -v chromium", { encoding: "utf8" }).trim(),
  args: ["--disable-gpu", "--disable-quic"],
});
const page = await browser.newPage();
page.setDefaultTimeout(180_000);
const problems: string[] = [];
page.on("pageerror", ({ message }) => problems.push(message));
await page.route(
  ({ href }) => !href.startsWith(url),
  async (route) => {
    problems.push(route.request().url());
    await route.abort();
  },
);
after(async () => Promise.all([browser.close(), server.close()]));

void test("the sidebar leads to a page with a diagram", async () => {
  await page.goto(url);
  await page.locator(".VPSidebar").getByText("Design", { exact: true }).click();
  await page.locator(".VPSidebar").getByText("How Synod works").click();
  await page.locator("._docs_how-it-works .diagram svg").first().waitFor();
});

void test("the first hit answers", async (context) => {
  await page.getByRole("button", { name: "Search" }).click();
  const [input, first] = [page.locator("#localsearch-input"), page.locator("a.result").first()];
  for (const [question, answer] of Object.entries(questions))
    await context.test(question, async () => {
      await input.clear();
      await first.waitFor({ state: "detached" });
      await input.fill(question);
      assert.match((await first.getAttribute("href")) ?? "", answer);
    });
});

void test("the pages build as a static site", () => {
  const outDir = mkdtempSync(join(tmpdir(), "synod-site-"));
  try {
    execFileSync("npx", ["--no-install", "vitepress", "build", "--outDir", outDir], { cwd: import.meta.dirname });
    assert.ok(existsSync(join(outDir, "docs/guides/getting-started.html")));
  } finally {
    rmSync(outDir, { recursive: true, force: true });
  }
});

void test("no script fails, and nothing is loaded from another host", () => assert.deepEqual(problems, []));
