/** What the console makes of a proxy's responses, of silence, and of names that a URL cannot carry. */
import type { Route } from "playwright-core";
import { expect } from "vitest";
import { createFixture, guardedPrefix, it } from "./fixture.ts";
import { loseNext, writesOf } from "./pointer.ts";

const proxyPage = { contentType: "text/html", body: "<title>Office gateway</title>" };

it("calls the outcome unknown if a proxy answers a write, and repeats it with its key", async () => {
  const fixture = await createFixture();
  const { url, namespace, page, show, button, ask } = fixture;
  await ask("PUT", "/queues/mail", {});
  await show("queues/mail");
  const answers: readonly (readonly [Parameters<Route["fulfill"]>[0], string])[] = [
    [{ status: 502, ...proxyPage }, 'answered 502, but not as Synod does (its page says "Office gateway")'],
    [{ status: 200, ...proxyPage }, "answered 200"],
    // The browser follows with a GET, which succeeds.
    [{ status: 302, headers: { location: `${url}/ns/${namespace}/queues/mail` } }, "was redirected"],
  ];
  for (const [at, [answer, text]] of answers.entries()) {
    await page.route("**/pause", async (route) => route.fulfill(answer), { times: 1 });
    await button(at === 0 ? "Pause queue" : "Retry").click();
    await page.getByRole("dialog").getByText(text).waitFor();
    expect(await page.getByRole("dialog").innerText()).toContain("outcome: unknown");
  }
  await button("Retry").click();
  await button("Resume queue").waitFor();
  expect(new Set(writesOf(fixture).map((request) => request.headers()["idempotency-key"])).size).toBe(1);
});

it("gives up a write that gets no response", async () => {
  const { page, show, button, ask } = await createFixture();
  await ask("PUT", "/queues/mail", {});
  await page.clock.install();
  await show("queues/mail");
  await page.route("**/pause", () => undefined);
  await Promise.all([page.waitForRequest("**/pause"), button("Pause queue").click()]);
  await page.clock.fastForward(20_000);
  await page.getByRole("dialog").getByText("did not respond within 20 s. The change may or may not").waitFor();
});

it("sends a value that was changed after a lost request as a new write", async () => {
  const fixture = await createFixture();
  const { page, show, button, sees } = fixture;
  await show("new-key/a");
  await page.locator("textarea").fill("first");
  await loseNext(fixture, "request");
  await button("Save").click();
  await sees("outcome: unknown");
  await page.locator("textarea").fill("second");
  await page.getByRole("button", { name: /^(Save|Retry)$/ }).click();
  await page.locator("textarea").waitFor({ state: "detached" });
  expect(new Set(writesOf(fixture).map((request) => request.headers()["idempotency-key"])).size).toBe(2);
});

it("sends nothing for the namespace .., which a browser would turn into the default one", async () => {
  const { page, show, button, requests } = await createFixture();
  await show("new-key/misdirected?ns=..");
  await button("Save").click();
  await page.getByRole("alert").getByText("cannot contain the name").waitFor();
  expect(requests.filter((request) => request.url().includes("misdirected"))).toEqual([]);
});

it("shows no error at the first sign-in, whatever the refusal says", async () => {
  const { url, page } = await createFixture();
  const json = { code: "unauthorized", detail: "wer da?", retryable: false };
  await page.route("**/*", async (route) =>
    route.request().resourceType() === "fetch" ? route.fulfill({ status: 401, json }) : route.fallback(),
  );
  await page.goto(`${url}${guardedPrefix}/`);
  await page.getByLabel("API token").waitFor();
  expect(await page.locator(".sign-in [role=alert]").count()).toBe(0);
});

it("advises no request for a missing workflow", async () => {
  const { page, show } = await createFixture();
  await show("workflows/missing");
  expect(await page.locator(".problem").first().innerText()).toMatch(/no workflow missing: check its name/);
});
