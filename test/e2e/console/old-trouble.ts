/** The overview on the morning after: old trouble beside what is wrong now. */
import { expect } from "vitest";
import { startStrict } from "../../support/strict/launcher.ts";
import { steeredSynod } from "../../support/steered-synod.ts";
import { addDead } from "./dead-jobs.ts";
import { createFixture, it, sidewaysPixels, undoAfterTest, violationsOf } from "./fixture.ts";

it("shows a new incident and the regions on the first screen, and later that incident first among the old", async () => {
  const server = await steeredSynod();
  undoAfterTest(server.stop);
  const fixture = await createFixture({ viewport: { width: 1440, height: 900 } }, server.url);
  const { page, show, sees, rows, button, ask } = fixture;
  const links = page.locator(".attention a:visible");
  const fold = page.locator("summary", { hasText: "Older than an hour" });
  const goToHour = async (hour: number): Promise<void> => {
    await server.skip(hour * 3_600_000);
    // The overview reads locally, and a restarted replica applies its last writes only when it is used.
    await fixture.synod.put("hour", String(hour));
  };

  await Promise.all(Array.from({ length: 11 }, async (_, at) => addDead(fixture, `old-${at}`, 3, () => "last week")));
  await addDead(fixture, "payments", 110, () => "last week");
  await goToHour(7 * 24);
  await show("");
  await page.locator(".summary.idle", { hasText: "Nothing new, but 11 older items need attention" }).waitFor();
  expect(await links.count()).toBe(0);

  await addDead(fixture, "payments", 2, () => "the bank refuses");
  await addDead(fixture, "refunds", 1, () => "the bank refuses");
  await button("Refresh").click();
  await page.locator(".summary.bad", { hasText: "2 items need attention, besides 9 older ones" }).waitFor();
  expect(await links.allInnerTexts()).toEqual(["Dead jobs: payments", "Dead jobs: refunds"]);
  await sees(/112 dead jobs.*2 jobs died in the last hour/s);
  expect(await page.locator(".regions").evaluate((cards) => cards.getBoundingClientRect().bottom)).toBeLessThan(900);
  expect(await violationsOf(page)).toEqual([]);

  // A stalled queue is only a warning, so the server lists it after all dead jobs. It keeps the headline amber.
  await goToHour(7 * 24 + 1);
  await ask("POST", "/queues/mail/pause");
  await ask("POST", "/queues/mail/jobs", {});
  await goToHour(7 * 24 + 3);
  await button("Refresh").click();
  await page.locator(".summary.warn", { hasText: "12 older items" }).waitFor();
  await fold.press("Enter");
  const headings = (await page.locator(".older li > div:first-of-type").allInnerTexts()).map((text) =>
    /^(?:\w+:\s+)?(.*)\s(\d+\s\w+)\sago\n/.exec(text)?.slice(1).join(", "),
  );
  expect(headings.slice(0, 4)).toEqual([
    ...["Stalled queue: mail, 2 h", "Dead jobs: refunds, 3 h", "Dead jobs: payments, 3 h"],
    expect.stringMatching(/^Dead jobs: old-\d+, 7 d$/),
  ]);
  expect(await page.locator(".attention .bad").count()).toBe(0);
  expect(await violationsOf(page)).toEqual([]);
  await page.setViewportSize({ width: 320, height: 640 });
  expect(await sidewaysPixels(page)).toBe(0);

  await page.getByRole("link", { name: "Dead jobs: payments" }).click();
  await rows.first().filter({ hasText: "the bank refuses" }).waitFor();
  await page.goBack();
  await links.first().waitFor();
});

it("leads with a region that hangs, although the only item is old", async () => {
  const server = await startStrict();
  undoAfterTest(server.stop);
  const fixture = await createFixture({}, server.url);
  const { page, show, ask } = fixture;
  await addDead(fixture, "mail", 1, () => "last night");
  await server.skip(8 * 3_600_000);
  // The jump can make a replica report its alarm as lost, until it restarts.
  await expect
    .poll(async () => server.evict("replica").then(async () => ask("GET", "/status")))
    .toMatchObject({ warnings: [] });

  await server.set({ hung: ["weur"] });
  await show("");
  await page.locator(".summary.warn strong", { hasText: /^The region weur does not answer$/ }).waitFor();
  await page.locator(".summary p", { hasText: /^Writes go on with \w+ and \w+\.$/ }).waitFor();
  await server.set({ hung: [] });
  await page.locator(".summary.idle", { hasText: "Nothing new, but 1 older item" }).waitFor();
  expect(await page.locator(".older .age").textContent()).toBe("8 h ago");
});
