/** The form that proposes a value for a decision. */
import { expect } from "vitest";
import { createFixture, guardedPrefix, it, violationsOf } from "./fixture.ts";
import { propose } from "./proposing.ts";

it("recognises its own proposal after a lost response, and lists it", async () => {
  const fixture = await createFixture();
  const { page, show, sees, button, rows } = fixture;
  await show("decisions");
  await page.route(/\/decisions\/./, async (route) => route.fetch().then(async () => route.abort()), { times: 1 });
  await propose(fixture, "a/<b>?#%", "<b>ü");
  await sees("Propose the same value again");
  await button("Propose").click();
  await sees("Your proposal wonThe value of a/<b>?#% is <b>ü");
  await rows.filter({ hasText: "a/<b>?#%" }).waitFor();
});

it("proposes with a token that may not read the regions, and shows a refusal", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, sees, button, ask } = fixture;
  const rules = [{ ns: namespace, on: "decisions", prefix: "own/", may: ["write"] }];
  const { secret } = await ask<{ secret: string }>("POST", "/tokens", { name: namespace, rules });
  await page.goto(`${url}${guardedPrefix}#/decisions?ns=${namespace}&prefix=own/`);
  await page.getByLabel("API token").fill(secret);
  await button("Sign in").click();
  await propose(fixture, "own/1", "a");
  await sees("Confirmed by 2 regions, a majority");
  await propose(fixture, "other/1", "a");
  await sees(/Not allowed.*Nothing was changed/);
});

it("asks before it decides an id with an outer space, and shows that space", async () => {
  const { synod, page, show, sees, rows, button } = await createFixture();
  await synod.decide("orders/7", "shipped");
  await show("decisions");
  await page.getByLabel("Id", { exact: true }).fill("orders/7 ");
  await page.getByLabel("Value", { exact: true }).fill("lost");
  await button("Propose").click();
  await page.locator("input[type=checkbox]:invalid:focus").waitFor();
  expect(await violationsOf(page)).toEqual([]);

  await page.getByLabel("Keep the outer spaces of orders/7\\u0020").check();
  await button("Propose").click();
  await sees("Your proposal won");
  await expect.poll(async () => rows.locator("th").allInnerTexts()).toEqual(["orders/7", "orders/7\\u0020"]);

  await show("new-key");
  await page.getByLabel("Key", { exact: true }).fill(" a");
  await page.getByLabel("Keep the outer spaces of \\u0020a").waitFor();
});
