/** The form that proposes a value for a decision. */
import { expect } from "vitest";
import { createFixture, guardedPrefix, it, sidewaysPixels, violationsOf, type Fixture } from "./fixture.ts";

export async function propose({ page, button }: Fixture, id: string, value: string): Promise<void> {
  await page.getByRole("textbox", { name: "Id", exact: true }).fill(id);
  await page.getByRole("textbox", { name: "Value" }).fill(value);
  await button("Propose").click();
}

it("invites a first proposal in an empty namespace, and explains its result on a phone", async () => {
  const fixture = await createFixture({ viewport: { width: 320, height: 640 } });
  const { synod, page, show, sees, button } = fixture;
  await show("");
  await button("Propose").click();
  await sees(/Your proposal won.*lunch is pizza.*took [\d,]+\sms.*Confirmed by 2 of 3 regions, a majority/);
  const states = await page.locator(".majority small").allInnerTexts();
  expect(states.toSorted()).toEqual(["Confirmed", "Confirmed", "Not needed"]);
  expect([await violationsOf(page), await sidewaysPixels(page)]).toEqual([[], 0]);
  await propose(fixture, "lunch", "soup");
  await sees(/Another proposal won.*lunch is pizza/);
  expect((await synod.decision("lunch"))?.text()).toBe("pizza");
  await page.reload();
  await sees("All 3 regions work");
  expect(await button("Propose").count()).toBe(0);
});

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

it("tells the winner that the chosen value equals its own, after a lost response and a reload", async () => {
  const fixture = await createFixture();
  const { page, show, sees } = fixture;
  await show("decisions");
  await page.route(/\/decisions\/./, async (route) => route.fetch().then(async () => route.abort()), { times: 1 });
  await propose(fixture, "lunch", "crêpes");
  await sees("Propose the same value again");
  await page.reload();
  await propose(fixture, "lunch", "crêpes");
  await sees("The chosen value equals yoursThe value of lunch is crêpes");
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

it("lists the decision of another client without a click", async () => {
  const { synod, page, show, sees, rows } = await createFixture();
  await page.clock.install();
  await show("decisions");
  await sees("No value has been chosen yet");
  await synod.decide("winner", "ada");
  await page.clock.fastForward(3_000);
  await rows.filter({ hasText: "ada" }).waitFor();
});
