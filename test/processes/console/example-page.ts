/** `examples/page.html`, served from the repository's root as its README says. It shares the console's browser. */
import { mkdtempSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect } from "vitest";
import { bundleClient } from "../../../scripts/package/bundles.ts";
import { Synod } from "../../../src/client/index.ts";
import { served, servedSynod } from "../../support/served.ts";
import { createFixture, it, undoAfterTest, violationsOf } from "./fixture.ts";

const root = resolve(import.meta.dirname, "../../..");

/** @param built the folder that stands for `dist`, which may be stale. @returns the origin. */
async function servedClone(built: string): Promise<string> {
  const files = await served(
    createServer(({ url = "" }, response) => {
      const { pathname } = new URL(url, "http://127.0.0.1");
      response.setHeader("content-type", pathname.endsWith(".js") ? "text/javascript" : "text/html");
      readFile(pathname === "/dist/index.js" ? join(built, "index.js") : join(root, pathname)).then(
        (bytes) => response.end(bytes),
        () => response.writeHead(404).end(),
      );
    }),
  );
  undoAfterTest(files.stop);
  return files.url;
}

it("the example page proposes, shows the time, and explains a missing library or origin", async () => {
  const built = mkdtempSync(join(tmpdir(), "synod-page-"));
  undoAfterTest(() => rmSync(built, { recursive: true }));
  const listed = await servedClone(built);
  const unlisted = await servedClone(built);
  const log: string[] = [];
  const server = await servedSynod({ environment: { SYNOD_ORIGINS: listed }, log: (line) => void log.push(line) });
  undoAfterTest(server.stop);
  const { page, button } = await createFixture();
  const open = async (origin: string) => page.goto(`${origin}/examples/page.html?synod=${server.url}`);
  const shown = (selector: string) => expect.poll(async () => page.textContent(selector));

  await open(listed);
  await shown("[role=alert]").toContain("npm ci");

  await bundleClient("index", built);
  await using synod = new Synod(server.url, { timeout: 120 });
  // This also starts the objects, which may take longer than the page's timeout.
  await Promise.all([synod.put("banner", "Welcome"), synod.decide("breakfast", "tea"), synod.clock()]);
  const began = Date.now();
  await open(listed);
  await shown("#banner").toBe("Welcome");
  await shown("#accuracy").toMatch(/within \d+ ms/);
  const time = expect.poll(async () => Date.parse((await page.textContent("time")) ?? ""));
  await time.toSatisfy((ms: number) => began <= ms && ms <= Date.now());
  for (const [value, verdict] of [
    ["<b>Käse</b>", "Your proposal has won."],
    ["soup", "Another proposal has won."],
  ] as const) {
    await page.getByLabel("Value").fill(value);
    await button("Propose").click();
    await shown("#verdict").toBe(verdict);
    await shown("#chosen").toBe("<b>Käse</b>");
  }
  expect(await synod.decide("lunch", "rice")).toMatchObject({ value: "<b>Käse</b>" });
  expect(await violationsOf(page)).toEqual([]);

  await open(unlisted);
  await shown("[role=alert]").toContain(`SYNOD_ORIGINS=${unlisted}`);
  await expect
    .poll(() => log.filter((line) => line.includes("SYNOD_ORIGINS")))
    .toEqual([expect.stringContaining(unlisted)]);
});
