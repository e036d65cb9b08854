/** What the console makes of a proxy's responses, of a lost request, and of names that a URL cannot carry. */
import type { Route } from "playwright-core";
import { expect } from "vitest";
import { createFixture, it } from "./fixture.ts";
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
