/** A sign-in and a sign-out hold for the whole browser. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { createFixture, guardedPrefix, it, rootToken, type Fixture } from "./fixture.ts";
import { guardOrigin, signIn, tokenFor } from "./tokens.ts";

export const named = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const showsKey = async (page: Page): Promise<void> =>
  page.locator("pre:visible", { hasText: "private" }).first().waitFor();

/** Opens the page of a key in a new tab. @param token to sign in with. */
export async function openTab(fixture: Fixture, prefix: string, token?: string): Promise<Page> {
  const page = await fixture.context.newPage();
  await page.goto(`${fixture.url}${prefix}/#/keys/a?ns=${fixture.namespace}`);
  if (token !== undefined) await signIn({ ...fixture, page, button: (name) => named(page, name) }, token);
  await showsKey(page);
  return page;
}

export async function expectSignedOut(page: Page): Promise<void> {
  await named(page, "Sign in").waitFor();
  await expect.poll(async () => page.content().catch(() => "private")).not.toContain("private");
}

it("signs all tabs in and out, also one that was away", async () => {
  const fixture = await createFixture();
  await fixture.synod.put("a", "private");
  await guardOrigin(fixture);
  const [first, second] = [await openTab(fixture, "", rootToken), await openTab(fixture, "")];
  const away = await openTab(fixture, "");
  await away.goto("about:blank");
  await named(first, "Sign out").click();
  await away.goBack();
  for (const page of [first, second, away]) await expectSignedOut(page);

  await first.getByLabel("API token").fill(rootToken);
  await named(first, "Sign in").click();
  for (const page of [second, away]) await showsKey(page);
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
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has only its own origin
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
