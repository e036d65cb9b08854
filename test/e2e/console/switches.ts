/** The switches that hang the regions of a local server. */
import { expect } from "vitest";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { createFixture, it, rootToken, setHidden, sidewaysPixels, undoAfterTest, violationsOf } from "./fixture.ts";
import { propose } from "./proposing.ts";
import { signIn } from "./signing-in.ts";

it("decides while one region hangs, fails while two hang, and catches up", { timeout: 600_000 }, async () => {
  const server = await startSingle({ dataDir: null, port: 0, ...localWorker });
  undoAfterTest(server.stop);
  const fixture = await createFixture({ viewport: { width: 320, height: 640 } }, server.url);
  const { page, show, sees, button, rows } = fixture;
  const turn = async (region: string, checked: boolean): Promise<void> => {
    await page.getByRole("switch", { name: `Hang ${region}`, checked: !checked }).click();
    await page.getByRole("switch", { name: `Hang ${region}`, checked }).waitFor();
  };
  await show("");
  await sees("Propose a value before you hang a region");
  await button("Propose").click();
  await sees("Your proposal won");

  await turn("wnam", true);
  await propose(fixture, "dinner", "soup");
  await sees(/dinner is soup.*Confirmed by 2 of 3 regions.*wnam Unreachable/);
  await sees(/The region wnam does not answer.*Writes go on with enam and weur\.wnam has missed decisions/);
  expect(await page.locator(".attention, .problem").allInnerTexts()).toEqual([]);
  expect([await violationsOf(page), await sidewaysPixels(page)]).toEqual([[], 0]);

  await turn("enam", true);
  await sees("No majority: 1 of 3 regions can vote");
  expect(await page.locator("main").innerText()).not.toContain("Writes go on");
  await page.locator(".local").waitFor();
  await show("decisions");
  await propose(fixture, "supper", "bread");
  await page
    .getByRole("alert")
    .filter({ hasText: /No majority answered.*(wnam and enam|enam and wnam) do not answer/s })
    .waitFor();

  await turn("enam", false);
  await turn("wnam", false);
  await rows.filter({ hasText: "dinner" }).waitFor();
  await page.locator(".local").waitFor({ state: "detached" });
  await button("Propose").click();
  await sees(/Your proposal won.*supper is bread/);
  await sees(/(Hang \w+Up to date){3}/);
});

it("shows no switch and no error in a deployment, and asks for the switches only once", async () => {
  const fixture = await createFixture();
  const { page, show, rows, requests } = fixture;
  await Promise.all([page.waitForResponse(/_local/), show("decisions")]);
  await propose(fixture, "lunch", "pizza");
  await rows.filter({ hasText: "pizza" }).waitFor();
  expect(await page.locator(".hangs, .problem").count()).toBe(0);
  expect(requests.filter((one) => one.url().includes("_local"))).toHaveLength(1);
});

it("gives the switches to the root token, and polls nothing in a hidden tab", async () => {
  const server = await startSingle({ dataDir: null, port: 0, environment: { SYNOD_TOKEN: rootToken }, ...localWorker });
  undoAfterTest(server.stop);
  const fixture = await createFixture({}, server.url);
  const { page, sees, requests } = fixture;
  await page.clock.install();
  await page.goto(`${server.url}/#/decisions`);
  await signIn(fixture, rootToken);
  await page.getByRole("switch", { name: "Hang wnam" }).click();
  await sees(/Hang wnam\s*Unreachable/);
  await propose(fixture, "dinner", "soup");
  await sees("Confirmed by 2 of 3 regions");

  await setHidden(page, true);
  await page.clock.runFor(1_000);
  requests.length = 0;
  await page.clock.runFor(30_000);
  expect(requests).toEqual([]);
});
