/** A write's outcome stays true and visible, wherever the user goes. `every-write.slow.test.ts` covers each button. */
import { expect } from "vitest";
import { announcements, createFixture, it, violationsOf } from "./fixture.ts";
import { holdNext, loseNext } from "./pointer.ts";

it("says in another view that an Add may have been applied, until the user closes that", async () => {
  const fixture = await createFixture();
  const { synod, namespace, page, show, button, sees } = fixture;
  await synod.add("stock", 10);
  await show("keys/stock");
  const [announced, { applied, end }] = [await announcements(fixture), await holdNext(fixture)];
  await button("Add").click();
  await applied;
  await show("leases?ns=unused");
  end("lost");
  await sees(`Add may or may not have been applied: stock in the namespace ${namespace}`);
  expect(await announced()).toContain("stock: Add may or may not have been applied");
  expect(await violationsOf(page)).toEqual([]);

  await page.getByRole("alert").getByRole("link", { name: "stock" }).click();
  await page.locator("pre", { hasText: "11" }).waitFor();
  await button("Close").click();
  expect(await page.getByRole("alert").count()).toBe(0);
});

it("keeps the unknown outcome of a save after Cancel, but not a refusal, and not one that a retry has settled", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button, sees } = fixture;
  await synod.put("a", "old");
  await show("keys/a");
  await button("Edit").click();
  await synod.put("a", "theirs");
  await button("Save").click();
  await sees("Stored now");
  await button("Cancel").click();
  await page.locator("pre", { hasText: "theirs" }).waitFor();
  expect(await page.getByRole("alert").count()).toBe(0);

  await button("Edit").click();
  await loseNext(fixture, "request");
  await button("Save").click();
  await sees("outcome: unknown");
  await button("Cancel").click();
  await sees("Save may or may not have been applied: a");
  await button("Close").click();

  await button("Edit").click();
  await loseNext(fixture, "response");
  await button("Save").click();
  await sees("outcome: unknown");
  const [announced, { applied, end }] = [await announcements(fixture), await holdNext(fixture)];
  await button("Retry").click();
  await applied;
  await show("leases");
  end("delivered");
  await expect.poll(announced).toContain("a: The value is saved");
  expect(await page.getByRole("alert").count()).toBe(0);
});

it("sends a write to the namespace in which it began, although its check ends in another one", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask } = fixture;
  const { id } = await ask<{ id: string }>("POST", "/queues/mail/jobs", { delay: 3_600 });
  await show(`jobs/${id}`);
  const [announced, { promise: held, resolve: release }] = [
    await announcements(fixture),
    Promise.withResolvers<void>(),
  ];
  await button("Pause").click();
  await button("Cancel job").click();
  await page.route(/\/jobs\/mail/, async (route) => held.then(async () => route.continue()));
  await button("Cancel job", page.getByRole("dialog")).click();
  await page.evaluate(() => void (location.hash = "#/new-key?ns=unused"));
  await page.getByRole("heading", { name: "New key" }).waitFor();
  release();
  await expect.poll(announced).toContain("The job is cancelled");
  expect(await ask("GET", `/jobs/${id}`)).toMatchObject({ state: "cancelled" });
});

it("turns the failure of a closed form into a notice, and keeps a draft that was begun after a slow save", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button, sees, ask } = fixture;
  await ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3_600 });
  await show("services/web");
  const [announced, change] = [await announcements(fixture), await holdNext(fixture)];
  await button("Change").click();
  await page.getByLabel("Weight (0").fill("7");
  await button("Change", page.getByRole("dialog")).click();
  await change.applied;
  await button("Close").click();
  change.end("lost");
  await sees("Change may or may not have been applied: web-1");
  expect(await page.getByRole("dialog").count()).toBe(0);

  await synod.put("a", "old");
  await show("keys/a");
  const save = await holdNext(fixture);
  await button("Edit").click();
  await page.locator("textarea").fill("first");
  await button("Save").click();
  await save.applied;
  await button("Cancel").click();
  await button("Edit").click();
  await page.locator("textarea").fill("second");
  save.end("delivered");
  await expect.poll(announced).toContain("The value is saved");
  await button("Refresh").click();
  await sees("Version2");
  expect(await page.locator("textarea").inputValue()).toBe("second");
});
