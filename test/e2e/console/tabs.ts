/** Several tabs that show the key `a`, whose value is "private". */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { Fixture } from "./fixture.ts";
import { signIn } from "./signing-in.ts";

export const named = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const showsKey = async (page: Page): Promise<void> =>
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
