/** Labels and errors that must not claim more than Synod knows. */
import { expect } from "vitest";
import { createFixture, guardedPrefix, it } from "./fixture.ts";

it("calls a watch connected, and not live", async () => {
  const { page, show, sees } = await createFixture();
  await show("watch");
  await sees("Connected last message at");
  expect(await page.locator(".freshness").innerText()).not.toContain("Live");
});

it("does not suggest that a trust is unused", async () => {
  const { show, sees, rows, url, namespace } = await createFixture();
  const trust = { issuer: "https://127.0.0.1:1", audience: "synod", claims: { sub: "ci" } };
  const body = JSON.stringify({ name: namespace, rules: [{ ns: namespace, on: "keys", may: ["read"] }], trust });
  const created = await fetch(`${url}/tokens`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body,
  });
  expect(created.status, await created.text()).toBe(201);
  await show("tokens");
  await rows.filter({ hasText: "Not recorded for a trust" }).getByRole("link", { name: namespace }).click();
  await sees("Last usedNot recorded for a trust");
});

it("shows a queue's settings without rounding them", async () => {
  const { ask, show, sees } = await createFixture();
  await ask("PUT", "/queues/mail", { lease: 3_601, timeout: 3_661 });
  await show("queues/mail");
  await sees("Lease3601 sTimeout3661 s");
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
