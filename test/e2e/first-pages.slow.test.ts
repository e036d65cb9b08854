/** Runs the programs of the manual's first four pages against a server that demands a token, as a deployment does. */
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startSingle, type Single } from "../../src/launcher/single.ts";
import { commandFixture } from "./command/fixture.ts";
import { blocksOf, examplesOf, patternOf, programName } from "./support/manual-page.ts";

const token = "the-root-token-of-this-test";
const library = JSON.stringify(resolve(import.meta.dirname, "../../src/client/index.ts"));
const pages = ["getting-started", "decisions", "services", "time"].map((name) => `docs/guides/${name}.md`);
const { directory, startProgram } = commandFixture();
let server: Single;

beforeAll(async () => {
  const environment = { SYNOD_TOKEN: token };
  server = await startSingle({ dataDir: join(directory, "data"), port: 0, environment, log: () => {} });
});
afterAll(async () => server.stop());

const programs = pages.flatMap((page) =>
  blocksOf(page).flatMap((block) => {
    const name = programName(block);
    return name === undefined ? [] : [{ page, name, text: block.text }];
  }),
);

it("each page has a program", () => {
  expect([...new Set(programs.map(({ page }) => page))]).toEqual(pages);
});

it.each(programs)("$name of $page works with SYNOD_TOKEN, and is refused without it", async ({ page, name, text }) => {
  const shown = examplesOf(page).find(({ command }) => command === `node ${name}`)?.output ?? "";
  writeFileSync(join(directory, "package.json"), '{"type":"module"}');
  writeFileSync(join(directory, name), text.replace('"synod"', library));
  const runProgram = async (secret: string | undefined) => {
    const env = { SYNOD_TOKEN: secret, NO_PROXY: "*" };
    return startProgram([process.execPath, join(directory, name)], { url: server.url, env }).ended;
  };

  expect((await runProgram(undefined)).stderr).toContain("unauthorized");
  const { code, stdout, stderr } = await runProgram(token);
  expect(stdout, stderr).toMatch(patternOf(shown));
  expect(code).toBe(0);
});
