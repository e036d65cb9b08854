/** Labels and buttons that must fit what the user has done, or has come to do. */
import { expect } from "vitest";
import type { RunJson } from "../../../src/client/json-types.ts";
import { finish } from "./dead-jobs.ts";
import { createFixture, it } from "./fixture.ts";

it("offers each awaited event on the first screen, and shows the whole names of the steps", async () => {
  const { page, show, button, ask } = await createFixture();
  const name = "reserve-the-items-in-the-northern-warehouse";
  await ask("PUT", "/workflows/w", { steps: { [name]: { queue: "q" }, a: { event: "paid" }, b: { event: "signed" } } });
  await show(`runs/${(await ask<RunJson>("POST", "/workflows/w/runs", {})).id}?step=a`);
  const boxes = await Promise.all((await button("Send the event").all()).map(async (one) => one.boundingBox()));
  expect(boxes.map((box) => Number(box?.y) < Number(page.viewportSize()?.height) - 40)).toEqual([true, true]);
  expect(await page.locator(".node .name").allTextContents()).toContain(name);
});

it("says that a new key's name is taken, and does not call the time of a retry Added", async () => {
  const fixture = await createFixture();
  const { synod, show, button, sees, ask } = fixture;
  await synod.put("a", "old");
  await show("new-key/a");
  await button("Save").click();
  await sees(/The name is taken.*Stored now/s);
  await button("Cancel").click();

  await ask("POST", "/queues/mail/jobs", {});
  await show(`jobs/${await finish(fixture, "mail", { failed: { message: "no", retry: false } })}`);
  await sees("Queued");
  await button("Retry").click();
  await sees("Retried");
});

it("[S38] shows the weight in use of an instance whose check warns, and of a standby", async () => {
  const { show, sees, ask } = await createFixture();
  const warned = { address: "127.0.0.1", port: 80, ttl: 3_600, checks: [{ kind: "plain", status: "warning" }] };
  await ask("PUT", "/services/web/web-1", { ...warned, weights: { passing: 10, warning: 2 } });
  await ask("PUT", "/services/web/web-2", { ...warned, weights: { passing: 0, warning: 1 } });
  await show("services/web");
  await sees(/web-1.*weight 2 \(10 while passing\).*web-2.*weight 0/s);
});
