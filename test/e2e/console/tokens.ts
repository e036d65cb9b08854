/** API tokens, namespaces and path prefixes. */
import { expect } from "vitest";
import { createFixture, guardedPrefix, it, loaded, rootToken, violationsOf } from "./fixture.ts";
import { loseNext } from "./pointer.ts";
import { guardOrigin, signIn, tokenFor } from "./signing-in.ts";

it("asks for a token in the middle of an edit, and keeps the view, the text and then the token", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, page, button, sees, ask } = fixture;
  await synod.put("a", "old");
  await guardOrigin(fixture);
  await page.goto(`${url}/#/keys/a?ns=${namespace}`);
  await signIn(fixture, await tokenFor(fixture, [{ on: "keys", may: ["read", "write"] }]));
  await button("Edit").click();
  await page.getByRole("textbox").fill("unsaved");
  const { secret } = await ask<{ secret: string }>("POST", `/tokens/${namespace}/rotate`, { overlap: 0 });
  await signIn(fixture, "wrong");
  await page.getByRole("alert").waitFor();
  expect(await violationsOf(page)).toEqual([]);
  await signIn(fixture, ` ${secret} `);
  expect(await page.getByRole("textbox", { name: "Value" }).inputValue()).toBe("unsaved");
  await button("Save").click();
  await button("Edit").waitFor();
  await page.reload();
  await sees("unsaved");
  expect(await page.evaluate(() => JSON.stringify(localStorage))).not.toContain(secret);
  await button("Sign out").click();
  await sees("Sign in");
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
});

it("asks for a token before it shows a form that reads nothing", async () => {
  const fixture = await createFixture();
  const { url, page, button } = fixture;
  await guardOrigin(fixture);
  await page.goto(`${url}/#/new-token`);
  await signIn(fixture, rootToken);
  await button("Create").waitFor();
});

it("reads a prefix as the manual writes it, keeps the form, and explains a rule without a verb", async () => {
  const { namespace, page, show, button, sees, ask } = await createFixture();
  await show("new-token");
  await page.getByLabel("Name", { exact: true }).fill(namespace);
  await page.getByLabel("Prefix").fill("orders/* ");
  await page.getByLabel("Keep the outer spaces").waitFor();
  await page.getByLabel("Prefix").fill("orders/*");
  await page.getByRole("link", { name: "Leases" }).click();
  await page.getByRole("heading", { name: "Leases", level: 1 }).waitFor();
  await page.goBack();

  await page.getByLabel("read", { exact: true }).uncheck();
  await button("Create").click();
  await sees("Rule 1 allows nothing: tick at least one");
  await page.getByLabel("read", { exact: true }).check();
  const ns = page.getByRole("textbox", { name: "Namespace" });
  await ns.fill("Shop");
  await button("Create").click();
  await sees("Rule 1: the namespace must be a name");
  await ns.fill(namespace);
  await button("Create").click();
  await button("I have saved it").waitFor();
  expect(await ask("GET", `/tokens/${namespace}`)).toMatchObject({ rules: [{ prefix: "orders/", may: ["read"] }] });
});

it("remembers a token on request, if Synod has its origin to itself", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, context, page } = fixture;
  await synod.put("here", "");
  await guardOrigin(fixture);
  await page.goto(url);
  await page.getByLabel("Remember").check();
  await signIn(fixture, rootToken);
  const tab = await context.newPage();
  await tab.goto(`${url}/ns/${namespace}/#/keys`);
  await tab.getByRole("link", { name: "here" }).waitFor();
});

it("stores no token below a prefix, where an app's pages could read it, and deletes a stored one", async () => {
  const fixture = await createFixture();
  const { url, page, button } = fixture;
  await page.goto(`${url}${guardedPrefix}/`);
  const item: [string, string] = [`synod token ${url}${guardedPrefix}`, rootToken];
  await page.evaluate((stored) => [localStorage, sessionStorage].forEach((one) => one.setItem(...stored)), item);
  await page.reload();
  await button("Sign in").waitFor();
  expect(await page.getByLabel("Remember").count()).toBe(0);
  await signIn(fixture, rootToken);
  await button("Sign out").waitFor();
  expect(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage]))).not.toContain(rootToken);
});

it("works below a prefix with and without a slash", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, page, requests } = fixture;
  await synod.put("here", "");
  for (const path of [
    `?a#/keys?ns=${namespace}`,
    `/#/keys?ns=${namespace}`,
    `/ns/${namespace}#/keys`,
    `/ns/${namespace}/#/keys`,
  ]) {
    await page.goto(`${url}${guardedPrefix}${path}`);
    await signIn(fixture, rootToken);
    await page.getByRole("link", { name: "here" }).waitFor();
  }
  expect(
    requests.filter((one) => !one.url().startsWith(`${url}${guardedPrefix}/`) || one.url().includes(rootToken)),
  ).toEqual([]);
});

it("works with a limited token, and does not repeat forbidden requests", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, page, rows, button, sees, requests } = fixture;
  for (const key of ["app/a", "secret"]) await synod.put(key, "value");
  await page.clock.install();
  await page.goto(`${url}${guardedPrefix}/ns/${namespace}/`);
  await signIn(fixture, await tokenFor(fixture, [{ on: "keys", prefix: "app/", may: ["read"] }]));
  await sees("Not allowed");
  await page.locator("h1:focus", { hasText: "Overview" }).waitFor();
  await page.getByRole("table", { name: "Clocks" }).waitFor();
  requests.length = 0;
  await Promise.all([page.waitForResponse(/\/time\/regions/), page.clock.fastForward(10_000)]);
  expect(requests.filter((one) => one.url().endsWith("/status"))).toEqual([]);
  await page.getByRole("link", { name: "Keys", exact: true }).click();
  // The list offers the prefixes that the token may read.
  await page.getByRole("link", { name: "app/", exact: true }).click();
  await rows.getByRole("link", { name: "app/a" }).click();
  await page.getByRole("table", { name: "History" }).waitFor();
  await sees("Your API token lacks keys:write here. Disabled: Delete, Edit.");
  await button("Edit").click({ force: true });
  await page.getByRole("status").getByText("lacks keys:write").waitFor();
  await page.goto(`${url}${guardedPrefix}/ns/${namespace}/#/new-key/app%2Fb`);
  await button("Save").click();
  await sees(/Not allowed.*Nothing was changed/s);
});

it("creates a token, shows its secret once, rotates it and revokes it", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, show, rows, button, sees } = fixture;
  const statusWith = async (secret: string, key: string): Promise<number> =>
    (
      await fetch(`${url}${guardedPrefix}/ns/${namespace}/kv/${key}`, {
        method: "PUT",
        headers: { authorization: `Bearer ${secret}` },
      })
    ).status;
  const takeSecret = async (): Promise<string> => {
    const secret = await page.getByRole("dialog").locator("pre").innerText();
    await button("I have saved it").click();
    return secret;
  };
  await show("new-token");
  await page.getByLabel("Name", { exact: true }).fill(namespace);
  await page.getByLabel("Prefix").fill("app/");
  await page.getByLabel("write").check();
  await button("Create").click();
  const secret = await takeSecret();
  expect([await statusWith(secret, "app/a"), await statusWith(secret, "other")]).toEqual([201, 403]);
  await sees(/keys.*app\/.*read, write/s);
  expect(await page.content()).not.toContain(secret);
  await button("Rotate").click();
  const rotate = async (choice: string): Promise<string> => {
    await page.getByLabel("The present secret stops working").selectOption({ label: choice });
    await button("Rotate", page.getByRole("dialog")).click();
    return takeSecret();
  };
  expect(await page.getByRole("dialog").locator("select:invalid").count()).toBe(1);
  const next = await rotate("in a day");
  await expect.poll(async () => statusWith(next, "app/a")).toBe(200);
  expect(await statusWith(secret, "app/a")).toBe(200);
  await button("Rotate").click();
  const last = await rotate("now, as it must after a leak");
  await expect.poll(async () => statusWith(secret, "app/a")).toBe(401);
  expect(await statusWith(last, "app/a")).toBe(200);
  await show("keys/app%2Fa");
  // The history names the token.
  await rows.first().getByRole("link").last().click();
  await sees(`Name${namespace}`);
  await loseNext(fixture, "response");
  await button("Revoke").click();
  await button("Revoke", page.getByRole("dialog")).click();
  await button("Retry").click();
  await page.getByRole("status").getByText("The token is revoked").waitFor();
  await expect.poll(async () => statusWith(last, "app/a")).toBe(401);
});

it("switches the namespace from a list or by name, and keeps it in links", async () => {
  const { url, namespace, synod, page, sees } = await createFixture();
  await synod.put("here", "");
  await page.goto(`${url}/#/leases`);
  await loaded(page);
  await page.locator(".namespace").click();
  await page.getByRole("link", { name: namespace, exact: true }).click();
  await page.getByRole("link", { name: "Keys", exact: true }).click();
  await page.getByRole("link", { name: "here" }).waitFor();
  await page.locator(".namespace").click();
  await page.getByRole("textbox").fill("unused");
  await page.keyboard.press("Enter");
  await sees("This namespace has no keys.synod kv put greeting hello --namespace unused");
  expect(page.url()).toBe(`${url}/#/keys?ns=unused`);
});

it("says that a list is filtered if a proxy adds the token", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, sees, ask } = fixture;
  await ask("POST", "/locks/deploy", { ttl: 600 });
  await page.setExtraHTTPHeaders({
    authorization: `Bearer ${await tokenFor(fixture, [{ on: "keys", may: ["read"] }])}`,
  });
  await page.goto(`${url}${guardedPrefix}/ns/${namespace}/#/locks`);
  await sees("lacks locks:read");
  await loaded(page);
  expect(await page.locator("main").innerText()).not.toContain("No lock is held");
});
