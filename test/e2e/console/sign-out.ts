/** A sign-in and a sign-out hold for the whole browser. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { createFixture, it, rootToken, type Fixture } from "./fixture.ts";
import { guardOrigin, signIn } from "./signing-in.ts";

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
