/** Users' text appears as text, and invisible characters are shown. */
import { expect } from "vitest";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { createFixture, it } from "./fixture.ts";

it("shows markup in keys, values, jobs, owners and checks as text", async () => {
  const { synod, page, show, sees, ask } = await createFixture();
  const markup = "<img src=x><b>bold</b>";
  await synod.put(markup, markup);
  await synod.decide(markup, markup);
  await ask("POST", "/locks/a", { ttl: 600, owner: markup });
  const { id } = await ask<{ id: string }>("POST", "/queues/q/jobs", { data: markup, key: markup });
  await ask("PUT", "/services/s/i", {
    address: "192.0.2.1",
    port: 1,
    tags: [markup],
    checks: [{ kind: "plain", output: markup }],
  });
  const name = encodeURIComponent(markup);
  for (const view of [
    "keys?show=flat",
    `keys/${name}`,
    `decisions/${name}`,
    "locks",
    "queues/q",
    `jobs/${id}`,
    "services/s",
  ]) {
    await show(view);
    await sees(markup);
    expect(await page.locator("main :is(img, b)").count()).toBe(0);
  }
});

it("escapes the names and owners of its items, and the text of attempts and rate limits", async () => {
  const { synod, page, show, sees, ask } = await createFixture();
  const [text, shown] = ["<b>a\u202eb", "<b>a\\u202eb"];
  await synod.lock(text, { owner: text, ttl: 600 });
  void synod.lock(text, { ttl: 600, wait: Infinity }).catch(() => undefined);
  await synod.limit(text, { limit: 5, per: 3_600 });
  const { id } = await synod.enqueue("mail", 1);
  const { jobs } = await ask<ClaimJson>("POST", "/queues/mail/claims", { worker: text });
  await ask("POST", "/attempts", { attempts: [{ id, token: jobs[0]?.token, failed: { message: text, stack: text } }] });
  for (const view of ["?long-wait=0", "limits", `jobs/${id}`]) {
    await show(view);
    await sees(shown);
    expect(await page.locator("main").textContent()).not.toContain("\u202e");
  }
});

it("escapes characters that reverse or hide text, wherever a value is shown", async () => {
  const { synod, page, show, sees, button } = await createFixture();
  await synod.put("a\u202eb", "one");
  await synod.put("a\u202eb", "pay \u202eecila\u200b\nnow");
  await show(`keys/${encodeURIComponent("a\u202eb")}`);
  await sees("pay \\u202eecila\\u200b");
  expect((await page.locator("main").innerText()) + (await page.title())).not.toMatch(/[\u202e\u200b]/);
  await button("Edit").click();
  expect(await page.getByRole("textbox").inputValue()).toBe("pay \u202eecila\u200b\nnow");
  await sees("This text has invisible characters");
});
