/** Creates API tokens, and signs in with them. */
import type { Fixture } from "./fixture.ts";

export async function signIn({ page, button }: Fixture, token: string): Promise<void> {
  await page.getByLabel("API token").fill(token);
  await button("Sign in").click();
}

export async function tokenFor({ namespace, ask }: Fixture, rules: readonly object[]): Promise<string> {
  const body = { name: namespace, rules: rules.map((rule) => ({ ns: namespace, ...rule })) };
  return (await ask<{ secret: string }>("POST", "/tokens", body)).secret;
}

/** Makes Synod demand a token also without a prefix. */
export const guardOrigin = async ({ context }: Fixture): Promise<void> =>
  context.setExtraHTTPHeaders({ "x-guarded": "true" });
