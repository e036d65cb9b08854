/** What a token has read does not show again after a sign-out, or behind the form that asks for a new token. */
import { expect } from "vitest";
import { startChromium } from "./chromium.ts";
import { createFixture, guardedPrefix, it, rootToken, undoAfterTest } from "./fixture.ts";
import { guardOrigin, signIn, tokenFor } from "./signing-in.ts";
import { expectSignedOut, named, openTab } from "./tabs.ts";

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

it("below a prefix, ends the other tabs' token without showing any token to the app's pages", async () => {
  const fixture = await createFixture();
  const { url, synod, page } = fixture;
  await synod.put("a", "private");
  await page.goto(`${url}/time`);
  const heard = await page.evaluateHandle((name) => {
    const [messages, channel] = [[] as unknown[], new BroadcastChannel(name)];
    channel.addEventListener("message", ({ data }) => messages.push(data));
    addEventListener("storage", ({ newValue }) => messages.push(newValue));
    setInterval(() => channel.postMessage({ type: "ask" }), 50);
    return messages;
  }, `synod ${url}${guardedPrefix}`);

  const [first, second] = [
    await openTab(fixture, guardedPrefix, rootToken),
    await openTab(fixture, guardedPrefix, rootToken),
  ];
  await named(first, "Edit").click();
  await named(first, "Save").click();
  await named(first, "Edit").waitFor();

  const reader = await tokenFor(fixture, [{ on: "keys", may: ["read"] }]);
  await openTab(fixture, guardedPrefix, reader);
  for (const tab of [first, second]) await expectSignedOut(tab);
  const text = JSON.stringify(await heard.jsonValue());
  expect([text.length > 2, text.includes(rootToken), text.includes(reader)]).toEqual([true, false, false]);
});
