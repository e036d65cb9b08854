/**
 * Double-clicks every button of the console that writes, loses its response, and changes its object while its dialog is
 * open. `clicks.ts` and `outdated-dialogs.ts` have the gate's cases.
 */
import type { Locator } from "playwright-core";
import { describe, expect } from "vitest";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { announcements, createFixture, guardedPrefix, it, undoAfterTest, useBrowser, type Fixture } from "./fixture.ts";
import { doubleClick, holdNext, loseNext, writesOf } from "./pointer.ts";
import { writingButtons, type WritingButton } from "./writing-buttons.ts";

useBrowser();

/** Only a local server has switches. */
async function serverFor({ file }: WritingButton): Promise<string | undefined> {
  if (file !== "decisions/switches.tsx") return undefined;
  const server = await startSingle({ dataDir: null, port: 0, ...localWorker });
  undoAfterTest(server.stop);
  return server.url;
}

async function prepared(one: WritingButton) {
  const fixture = await createFixture({}, await serverFor(one));
  const { page, button, requests } = fixture;
  const subject = await one.prepare(fixture);
  const first = button(one.label)
    .or(page.getByRole("switch", { name: one.label }))
    .first();
  await first.waitFor();
  requests.length = 0;
  return { fixture, subject, first, dialog: page.getByRole("dialog"), announced: await announcements(fixture) };
}

const keysOf = (fixture: Fixture): readonly unknown[] =>
  writesOf(fixture).map((one) => one.headers()["idempotency-key"]);

describe.for(writingButtons)("$label in $file", (one) => {
  it.for([100, 250, 350, 450])("writes once for a double click with a gap of %d ms", async (gapMs) => {
    const { fixture, subject, first, dialog, announced } = await prepared(one);
    if (one.kind === "dialog") {
      await doubleClick(first, gapMs);
      await one.fill?.(fixture);
      expect([await dialog.count(), writesOf(fixture)]).toEqual([1, []]);
    }
    await doubleClick(one.kind === "dialog" ? fixture.button(one.label, dialog) : first, gapMs);
    await expect.poll(async () => (await writesOf(fixture)[0]?.response())?.ok()).toBe(true);
    if (one.kind !== "form") await expect.poll(announced).toContain(subject);
    expect(writesOf(fixture)).toHaveLength(1);
    // The only dialog that may be open shows a new secret.
    expect(await dialog.filter({ hasNotText: "The secret" }).count()).toBe(0);
  });

  it("repeats a write only on Retry", async () => {
    const { fixture, subject, first, dialog, announced } = await prepared(one);
    const { page, button } = fixture;
    const failure: Locator = page.locator(".problem", { hasText: "Synod is unreachable" });
    const fail = async (lost: "request" | "response"): Promise<void> => {
      await loseNext(fixture, lost);
      await first.click();
      await one.fill?.(fixture);
      if (one.kind === "dialog") await button(one.label, dialog).click();
      await failure.filter({ hasText: "may or may not have been applied" }).waitFor();
    };

    if (one.kind !== "form") {
      await fail("request");
      expect(await dialog.innerText()).toContain(subject);
      await button("Close").click();
    }
    await fail("response");
    if (one.recover !== undefined) return one.recover(fixture);
    await button(one.repeatedBy ?? "Retry", one.kind === "form" ? undefined : dialog).click();
    await failure.waitFor({ state: "detached" });
    if (one.kind !== "form") await expect.poll(announced).toContain(subject);
    expect(await announced()).not.toMatch(/Nothing was|No job was/);
    if (one.isUnkeyed) return;

    await expect.poll(async () => (await writesOf(fixture).at(-1)?.response())?.ok()).toBe(true);
    const [retried, lost, closed] = keysOf(fixture).toReversed();
    expect(retried).toBe(lost);
    expect(closed).not.toBe(lost);
  });

  it.for(["leaving", "Cancel"])("keeps an unknown outcome if its response is lost after %s", async (exit) => {
    const { fixture, subject, first, dialog, announced } = await prepared(one);
    const { page, button, show } = fixture;
    const { applied, end } = await holdNext(fixture);
    await first.click();
    await one.fill?.(fixture);
    if (one.kind === "dialog") await button(one.label, dialog).click();
    await applied;
    // A direct button, a switch and the proposal have nothing to cancel.
    const cancel = one.kind === "dialog" ? button("Close") : page.locator("form").getByText("Cancel", { exact: true });
    if (exit === "leaving") await show("elections?ns=unused");
    else if ((await cancel.count()) > 0) await cancel.click();
    end("lost");

    const unknown = page.locator(".problem", { hasText: "may or may not have been applied" });
    await unknown.waitFor();
    await show("watch?ns=other");
    const notice = unknown.filter({ hasText: subject });
    await notice.waitFor();
    expect([await unknown.count(), await notice.innerText()]).toEqual([
      1,
      expect.not.stringMatching(/unused|other\b.*namespace/),
    ]);
    expect(await announced()).not.toMatch(/failed|was not applied/);
    await button("Close", notice).click();
    await unknown.waitFor({ state: "detached" });
    expect(writesOf(fixture)).toHaveLength(1);
  });
});

const confirmations = writingButtons.filter((one) => one.kind === "dialog");

describe.for(confirmations)("$label in $file", (one) => {
  it.for(["confirmation", "Retry"])("checks the present state at its %s", async (moment) => {
    const { fixture, subject, first, dialog, announced } = await prepared(one);
    const { change, says, saysOnRetry = says } = one.meanwhile;
    const isRetry = moment === "Retry";
    await first.click();
    await one.fill?.(fixture);
    if (isRetry) {
      await loseNext(fixture, "request");
      await fixture.button(one.label, dialog).click();
      await fixture.button("Retry", dialog).waitFor();
    }
    await change(fixture, subject);
    await fixture.button(isRetry ? "Retry" : one.label, dialog).click();

    const refusal = isRetry ? saysOnRetry : says;
    if (refusal === null) return expect.poll(announced).toContain(subject);
    await dialog.locator(".problem", { hasText: refusal }).waitFor();
    const responses = await Promise.all(writesOf(fixture).map(async (write) => write.response()));
    expect(responses.filter((response) => response?.ok() === true)).toEqual([]);
  });
});

it("replaces a secret whose response was lost, and keeps the one in use", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, show, button } = fixture;
  const dialog = page.getByRole("dialog");
  const rules = [{ ns: namespace, on: "keys", may: ["read"] }];
  const { secret } = await fixture.ask<{ secret: string }>("POST", "/tokens", { name: namespace, rules });
  await show(`tokens/${namespace}`);
  await loseNext(fixture, "response");
  await button("Rotate").click();
  await dialog.getByRole("combobox").selectOption("3600");
  await button("Rotate", dialog).click();
  await button("Retry").click();
  await dialog.getByText("A third secret is not allowed").waitFor();
  await dialog.getByLabel("Replace the newer").check();
  await button("Retry").click();
  await button("I have saved it").waitFor();
  const self = await fetch(`${url}${guardedPrefix}/tokens/self`, { headers: { authorization: `Bearer ${secret}` } });
  expect(self.status).toBe(200);
});
