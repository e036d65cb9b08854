/** What a link, Back and a visit to another view keep: the filter, the tab, the feed of a watch, and a draft. */
import { expect } from "vitest";
import { addDead } from "./dead-jobs.ts";
import { createFixture, it, setHidden } from "./fixture.ts";

it("puts the filter and the default tab of a queue into its link", async () => {
  const fixture = await createFixture();
  const { context, page, show, sees, ask } = fixture;
  await addDead(fixture, "mail", 2, (data) => (data === 0 ? "no route & 100%" : "timeout"));
  await show("queues/mail");
  await page.getByLabel("Filter dead jobs").fill("route & 100%");
  await sees("1 found");
  const link = page.url();

  // The default tab is now another one.
  await ask("POST", "/queues/mail/retry?state=dead");
  const other = await context.newPage();
  await other.goto(link);
  expect(await other.getByLabel("Filter dead jobs").inputValue()).toBe("route & 100%");

  await other.getByLabel("Filter dead jobs").fill("");
  await other.getByRole("link", { name: "Waiting" }).click();
  expect(await other.getByLabel("Filter waiting jobs").inputValue()).toBe("");
  expect(new URL(other.url()).hash).toBe("#/queues/mail?state=waiting");
});

it("continues a watch after Back, and marks the gap that a compaction has left", async () => {
  const { synod, page, show, sees, rows } = await createFixture();
  const values = async (): Promise<string[]> => rows.locator(".wide").allInnerTexts();
  await show("watch");
  await synod.put("a", "seen");
  await rows.getByRole("link", { name: "a", exact: true }).click();
  await sees("Create revision");
  await synod.put("b", "meanwhile");
  await page.mouse.move(0, 0);
  await page.goBack();
  await expect.poll(values).toEqual(["meanwhile", "seen"]);

  await setHidden(page, true);
  await synod.put("c", "lost");
  await synod.compact((await synod.put("c", "lost too")).revision);
  await setHidden(page, false);
  await sees("Changes may be missing here");
  await expect.poll(async () => synod.put("d", "after").then(values)).toContain("after");
  expect((await values()).slice(-4)).toEqual(["after", expect.stringContaining("missing"), "meanwhile", "seen"]);
  await page.getByLabel("Filter changes").fill("seen");
  await expect.poll(values).toEqual([expect.stringContaining("missing"), "seen"]);

  await page.getByRole("link", { name: "Leases" }).click();
  await page.getByRole("link", { name: "Watch" }).click();
  await sees("No change has arrived");
});

it("keeps a draft through a visit to another view, with the version that it is based on", async () => {
  const { synod, page, show, sees, button } = await createFixture();
  const value = page.getByRole("textbox", { name: "Value" });
  const leaveAndReturn = async (): Promise<void> => {
    await page.getByRole("link", { name: "Leases" }).click();
    await page.getByRole("heading", { name: "Leases", level: 1 }).waitFor();
    await page.goBack();
  };
  const asksBeforeReload = async (): Promise<boolean> =>
    page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));

  await show("new-key");
  await page.getByLabel("Key", { exact: true }).fill("a");
  await value.fill("first");
  await leaveAndReturn();
  await button("Save").click();
  await button("Edit").click();
  expect([await value.inputValue(), await asksBeforeReload()]).toEqual(["first", false]);

  await value.fill("mine");
  await synod.put("a", "theirs");
  await leaveAndReturn();
  expect([await value.inputValue(), await asksBeforeReload()]).toEqual(["mine", true]);
  await button("Save").click();
  await sees("Stored now");
  await button("Cancel").click();
  await leaveAndReturn();
  await button("Edit").waitFor();
  expect(await asksBeforeReload()).toBe(false);

  await show("decisions");
  await value.fill("shipped");
  await leaveAndReturn();
  expect(await value.inputValue()).toBe("shipped");
});

it("leaves a last page whose jobs were all retried", async () => {
  const fixture = await createFixture();
  const { show, sees, button, confirm } = fixture;
  await addDead(fixture, "mail", 101, () => "timeout");
  await show("queues/mail");
  await button("Next").click();
  await sees("Page 2");
  await confirm("Retry all");
  await sees("This queue has no dead jobs");
});
