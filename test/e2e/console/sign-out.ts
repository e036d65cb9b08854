/** A sign-in and a sign-out hold for the whole browser. */
import { createFixture, it, rootToken } from "./fixture.ts";
import { guardOrigin } from "./signing-in.ts";
import { expectSignedOut, named, openTab, showsKey } from "./tabs.ts";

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
