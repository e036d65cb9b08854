/** What the console tells the holder of an API token about that token. */
import { expect } from "vitest";
import { createFixture, guardedPrefix, it, loaded, rootToken, violationsOf } from "./fixture.ts";
import { guardOrigin, signIn, tokenFor } from "./signing-in.ts";

it("names the signed-in token, and shows it to a holder who may not read tokens", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, button, sees } = fixture;
  await guardOrigin(fixture);
  await page.goto(`${url}/#/keys?ns=${namespace}`);
  await signIn(fixture, await tokenFor(fixture, [{ on: "keys", prefix: "orders/", may: ["read"] }]));
  await page.getByRole("link", { name: `Signed in as ${namespace}` }).click();
  await sees(new RegExp(`Name${namespace}.*Rules.*orders/`, "s"));
  expect([await page.locator(".problem").count(), await button("Revoke").count()]).toEqual([0, 0]);
  expect(await violationsOf(page)).toEqual([]);

  await button("Sign out").click();
  await signIn(fixture, rootToken);
  await page.getByRole("link", { name: "Signed in as root" }).click();
  await sees("Mayeverything");
});

it("opens the token's namespace, says which lists are filtered, and disables what the token may not do", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, page, rows, button, sees, ask } = fixture;
  await ask("POST", "/locks/deploy", { ttl: 600 });
  for (const queue of ["mail", "mail-bulk", "secret"]) await synod.queue(queue).add([{ data: 1, delay: 3_600 }]);
  const rules = [
    { on: "keys", may: ["read"] },
    { on: "jobs", prefix: "mail", may: ["read"] },
    { on: "jobs", name: "mail-bulk", may: ["manage"] },
  ];
  await page.goto(`${url}${guardedPrefix}/`);
  await signIn(fixture, await tokenFor(fixture, rules));
  await page.locator(".namespace", { hasText: namespace }).waitFor();
  await sees(/Nothing that you may read needs attention.*This list is filtered/s);
  const open = async (name: string): Promise<void> => page.getByRole("link", { name, exact: true }).first().click();
  for (const [section, text] of [
    ["Locks", "lacks locks:read"],
    ["Elections", "sees no elections"],
    ["Leases", "only the leases that your API token has created"],
    ["Queues", "may read only mail*"],
  ] as const) {
    await open(section);
    await sees(text);
    await loaded(page);
    expect(await page.locator("main").innerText()).not.toContain("Nothing here");
  }
  await open("mail");
  await rows.first().waitFor();
  await sees(/lacks jobs:manage here. Disabled: .*Pause queue/);
  expect(await button("Pause queue").isDisabled()).toBe(true);
  expect(await violationsOf(page)).toEqual([]);
  await open("Queues");
  await open("mail-bulk");
  await button("Pause queue").click();
  await button("Resume queue").waitFor();
  await open("Keys");
  await page.getByRole("button", { name: "New key", disabled: true }).waitFor();
});
