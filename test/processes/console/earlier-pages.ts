/** What a token has read does not show again after a sign-out, or behind the form that asks for a new token. */
import { expect } from "vitest";
import { startChromium } from "./chromium.ts";
import { createFixture, guardedPrefix, it, rootToken, undoAfterTest } from "./fixture.ts";
import { expectSignedOut, named, openTab } from "./sign-out.ts";
import { guardOrigin, signIn, tokenFor } from "./tokens.ts";

it("shows no earlier page for a wrong token, and none of its data for a weaker one", async () => {
  const fixture = await createFixture();
  const { namespace, synod, context, ask } = fixture;
  await synod.put("a", "private");
  const page = await openTab(fixture, guardedPrefix, await tokenFor(fixture, [{ on: "keys", may: ["read"] }]));
  const tab = { ...fixture, page, button: (name: string) => named(page, name) };
  await ask("DELETE", `/tokens/${namespace}`);
  await named(page, "Sign in").waitFor();
  const weaker = await tokenFor(fixture, [{ on: "locks", may: ["read"] }]);
  const shown = await page.evaluateHandle(() => {
    const texts: string[] = [];
    const changes = { subtree: true, childList: true, attributes: true };
    new MutationObserver(() => texts.push(document.body.innerText)).observe(document.body, changes);
    return texts;
  });
  await Promise.all([
    context.waitForEvent("response", (one) => one.url().endsWith("/tokens/self")),
    signIn(tab, "wrong"),
  ]);
  await page.getByRole("alert").waitFor();
  await signIn(tab, weaker);
  await page.getByText("Not allowed").first().waitFor();
  expect((await shown.jsonValue()).join()).not.toContain("private");
});

it.for(["", guardedPrefix])("signs out a frozen tab and a page of the back button at %j", async (prefix) => {
  const browser = await startChromium(true);
  undoAfterTest(async () => browser.close());
  const fixture = await createFixture({}, undefined, browser);
  const { url, synod, context, requests } = fixture;
  await synod.put("a", "private");
  if (prefix === "") await guardOrigin(fixture);
  const token = prefix === "" ? undefined : rootToken;
  const first = await openTab(fixture, prefix, rootToken);
  const [frozen, left] = [await openTab(fixture, prefix, token), await openTab(fixture, prefix, token)];
  const devTools = await context.newCDPSession(frozen);
  await devTools.send("Page.setWebLifecycleState", { state: "frozen" });
  await left.goto(`${url}/?console=missing`);

  await named(first, "Sign out").click();
  await expectSignedOut(first);
  requests.length = 0;
  await devTools.send("Page.setWebLifecycleState", { state: "active" });
  await left.evaluate(() => history.back());
  for (const page of [frozen, left]) await expectSignedOut(page);
  expect(requests.filter((one) => "authorization" in one.headers())).toEqual([]);
});
