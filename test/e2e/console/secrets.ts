/** A new secret stays until the user has saved it, and a draft stays with its token. */
import { expect } from "vitest";
import { announcements, createFixture, it, rootToken, violationsOf, type Fixture } from "./fixture.ts";
import { holdNext, loseNext } from "./pointer.ts";
import { guardOrigin, signIn, tokenFor } from "./signing-in.ts";

async function fillNewToken({ page, show, namespace }: Fixture, suffix = ""): Promise<void> {
  await show("new-token");
  await page.getByLabel("Name", { exact: true }).fill(namespace + suffix);
  await page.getByLabel("Expires after days").fill("7");
}

/** Signs in with a new token that may manage tokens, and opens the dialog that rotates it. */
async function beginOwnRotation(fixture: Fixture, overlap: string): Promise<string> {
  const { url, namespace, page, button } = fixture;
  const old = await tokenFor(fixture, [
    { on: "tokens", may: ["read", "write"] },
    { on: "keys", may: ["read"] },
  ]);
  await guardOrigin(fixture);
  await page.goto(`${url}/#/keys?ns=${namespace}`);
  await page.getByLabel("Remember").check();
  await signIn(fixture, old);
  await page.getByRole("link", { name: "Signed in as" }).click();
  await button("Rotate").click();
  await page.getByRole("combobox").selectOption(overlap);
  return old;
}

it("shows the secret of the user's own rotation, whatever keys are pressed, and stays signed in", async () => {
  const fixture = await createFixture();
  const { page, button, sees } = fixture;
  const dialog = page.getByRole("dialog");
  await beginOwnRotation(fixture, "0");
  await button("Rotate", dialog).click();
  await button("I have saved it").waitFor();
  for (let presses = 0; presses < 3; presses += 1) await page.keyboard.press("Escape");
  await dialog.waitFor();
  expect(await violationsOf(page)).toEqual([]);
  await button("I have saved it").click();
  await page.reload();
  await sees("Created by");
});

it("continues in all tabs with the new secret of its own token, which the old one could not replace", async () => {
  const fixture = await createFixture();
  const { namespace, context, page, button } = fixture;
  const old = await beginOwnRotation(fixture, "3600");
  const tab = await context.newPage();
  await tab.goto(page.url());
  await tab.getByText("Created by").waitFor();
  await button("Rotate", page.getByRole("dialog")).click();
  const secret = await page.getByRole("dialog").locator("pre").innerText();
  await button("I have saved it").click();
  for (const one of [page, tab]) {
    const stored = async (): Promise<string> => one.evaluate(() => JSON.stringify([localStorage, sessionStorage]));
    await expect.poll(stored).not.toContain(old);
    expect(await stored()).toContain(secret);
  }

  await page.evaluate((ns) => void (location.hash = `#/new-token?ns=${ns}`), namespace);
  await page.getByLabel("Name", { exact: true }).fill(`${namespace}-child`);
  await button("Create").click();
  await button("I have saved it").waitFor();
});

it("advises a way on that works after the response to its own rotation is lost", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, button } = fixture;
  const dialog = page.getByRole("dialog");
  await beginOwnRotation(fixture, "3600");
  await loseNext(fixture, "response");
  await button("Rotate", dialog).click();
  await dialog.getByText("Then sign in with the root token").waitFor();
  await button("Retry").click();
  await dialog.getByText("was rotated, and its old secret cannot").waitFor();
  await button("Close").click();

  await Promise.all([page.waitForEvent("load"), button("Sign out").click()]);
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  await page.route("**/tokens/self", async (route) => held.then(async () => route.fallback()));
  await signIn(fixture, rootToken);
  await button("Signing in…").waitFor();
  release();
  await button("Sign out").waitFor();
  await page.goto(`${url}/#/tokens/${namespace}`);
  await button("Rotate").click();
  await dialog.getByRole("combobox").selectOption("3600");
  await dialog.getByLabel("Replace the newer").check();
  await button("Rotate", dialog).click();
  await button("I have saved it").waitFor();
});

it("shows the secret of a token that is created after Cancel, and asks before a reload loses it", async () => {
  const fixture = await createFixture();
  const { namespace, page, button } = fixture;
  await fillNewToken(fixture);
  const { applied, end } = await holdNext(fixture);
  await button("Create").click();
  await applied;
  await page.getByRole("link", { name: "Cancel" }).click();
  await page.getByRole("heading", { name: "API tokens" }).waitFor();
  const asksFirst = async (): Promise<boolean> =>
    page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
  expect(await asksFirst()).toBe(true);

  await fillNewToken(fixture, "-second");
  await button("Create").click();
  await button("I have saved it").waitFor();
  const announced = await announcements(fixture);
  end("delivered");
  await expect.poll(announced).toContain(`${namespace}: The token is created`);
  for (const name of [`${namespace}-second`, namespace]) {
    await page
      .getByRole("dialog")
      .filter({ hasText: new RegExp(`token ${name}\\..*synod_`, "s") })
      .waitFor();
    expect(await asksFirst()).toBe(true);
    await button("I have saved it").click();
  }
  expect([await asksFirst(), new URL(page.url()).hash]).toEqual([false, `#/tokens/${namespace}-second`]);
});

it("awaits and keeps a secret through a sign-out in another tab, and then reloads", async () => {
  const fixture = await createFixture();
  const { url, context, page, button } = fixture;
  await guardOrigin(fixture);
  await page.goto(url);
  await signIn(fixture, rootToken);
  await button("Sign out").waitFor();
  await fillNewToken(fixture);
  const { applied, end } = await holdNext(fixture);
  await button("Create").click();
  await applied;
  const tab = await context.newPage();
  await tab.goto(url);
  await tab.getByRole("button", { name: "Sign out" }).click();
  await page.locator(".sign-in").waitFor();
  end("delivered");
  await Promise.all([page.waitForEvent("load"), button("I have saved it").click()]);
});

it("leads from a repeated Create to a secret that works", async () => {
  const fixture = await createFixture();
  const { namespace, page, button, sees } = fixture;
  await fillNewToken(fixture);
  await loseNext(fixture, "response");
  await button("Create").click();
  await sees("outcome: unknown");
  await button("Create").click();
  await sees("A token with this name exists");
  expect(await page.getByRole("alert").innerText()).not.toMatch(/Nothing was changed|not-applied/);
  await page.getByRole("alert").getByRole("link", { name: namespace }).click();
  await button("Rotate").click();
  await page.getByRole("combobox").selectOption("0");
  await button("Rotate", page.getByRole("dialog")).click();
  await button("I have saved it").waitFor();
});

it("advises another name for a taken one, and keeps the unknown outcome of the name before", async () => {
  const fixture = await createFixture();
  const { namespace, page, button, sees } = fixture;
  await tokenFor(fixture, [{ on: "keys", may: ["read"] }]);
  await fillNewToken(fixture, "-lost");
  await loseNext(fixture, "response");
  await button("Create").click();
  await sees("outcome: unknown");
  await page.getByLabel("Name", { exact: true }).fill(namespace);
  await button("Create").click();
  await sees(new RegExp(`may not have been applied: ${namespace}-lost.*Nothing was changed. Choose another name`, "s"));
});

it("shows no draft or notice of a revoked token to the next one, and signs out on a forbidden page", async () => {
  const fixture = await createFixture();
  const { url, namespace, synod, page, button, sees, ask } = fixture;
  await synod.put("a", "old");
  await guardOrigin(fixture);
  await page.goto(`${url}/#/keys/a?ns=${namespace}`);
  await signIn(fixture, await tokenFor(fixture, [{ on: "keys", may: ["read", "write"] }]));
  await button("Edit").click();
  await page.getByRole("textbox").fill("private");
  await loseNext(fixture, "request");
  await button("Save").click();
  await sees("outcome: unknown");
  await page.goto(`${url}/#/services?ns=${namespace}`);
  await sees("Not allowed");
  await ask("DELETE", `/tokens/${namespace}`);
  await sees("Your last Save may or may not have been applied.");
  expect(await page.locator(".sign-in").innerText()).not.toContain(namespace);
  await signIn(fixture, "two words");
  await sees("and no space");
  await signIn(fixture, rootToken);
  await sees("No service has an instance");
  expect(await page.getByRole("alert").count()).toBe(0);
  await page.goto(`${url}/#/keys/a?ns=${namespace}`);
  await button("Edit").click();
  expect(await page.getByRole("textbox").inputValue()).toBe("old");
});
