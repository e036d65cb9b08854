/** Counters, and the work of `once`. */
import { expect } from "vitest";
import { createFixture, it, violationsOf } from "./fixture.ts";

it("adds to a counter that another client has changed meanwhile", async () => {
  const { synod, page, show, button } = await createFixture();
  await synod.add("stock", 10);
  await show("keys/stock");
  await page.getByLabel("Amount to add").fill("-3");
  await synod.add("stock", 100);
  await button("Add").click();
  await page.locator("pre", { hasText: "107" }).first().waitFor();
  expect(await violationsOf(page)).toEqual([]);

  await page.getByLabel("Amount to add").fill("20");
  await page.getByLabel("Amount to add").press("Enter");
  await page.locator("pre", { hasText: "127" }).first().waitFor();
});

it("leads from the lock of once to its result", async () => {
  const { synod, page, show, sees } = await createFixture();
  await synod.once("rates", { ttl: 600 }, async () => {
    await show("locks/rates%3Aonce");
    await sees("Holds the lock");
    return "computed";
  });
  await page.getByRole("link", { name: "rates", exact: true }).click();
  await sees('"computed"');
});
