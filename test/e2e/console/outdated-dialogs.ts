/** A dialog says what its button will do, and the server refuses the write if that no longer holds. */
import { expect } from "vitest";
import { failAll } from "./dead-jobs.ts";
import { createFixture, it } from "./fixture.ts";

it("[J106] names the job that Start now cancels, and cancels no other", async () => {
  const { page, show, button, confirm, ask } = await createFixture();
  const dialog = page.getByRole("dialog");
  await ask("PUT", "/schedules/yearly", {
    cron: "@yearly",
    zone: "UTC",
    overlap: "replace",
    job: { queue: "reports" },
  });
  await show("schedules/yearly");
  await button("Start now").click();
  expect(await dialog.innerText()).not.toContain("cancels");
  const { id } = await ask<{ id: string }>("POST", "/schedules/yearly/start");
  await button("Start now", dialog).click();
  await dialog.filter({ hasText: new RegExp(`${id} has not ended.*Nothing was changed`) }).waitFor();
  await button("Close").click();

  await page.getByRole("link", { name: id }).waitFor();
  await button("Start now").click();
  expect(await dialog.innerText()).toContain(`This cancels the job ${id}`);
  await button("Back").click();
  await confirm("Start now");
  expect(await ask("GET", `/jobs/${id}`)).toMatchObject({ state: "cancelled" });
});

it("[J106] does not restart a run that a colleague has repaired while Retry run was open", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask } = fixture;
  const dialog = page.getByRole("dialog");
  await ask("PUT", "/workflows/order", { steps: { ship: { queue: "ship" } } });
  const { id } = await ask<{ id: string }>("POST", "/workflows/order/runs", {});
  await failAll(fixture, "ship", () => "declined");
  await show(`runs/${id}`);
  await button("Retry run").click();
  await page.getByLabel("Retry from").selectOption("ship");

  await ask("POST", `/runs/${id}/retry`);
  const { jobs } = await ask<{ jobs: { id: string; token: unknown }[] }>("POST", "/queues/ship/claims", { wait: 30 });
  await ask("POST", "/attempts", { attempts: jobs.map((job) => ({ id: job.id, token: job.token, done: 1 })) });
  await button("Retry run", dialog).click();
  await dialog.filter({ hasText: /The run is done: it was retried.*Nothing was changed/ }).waitFor();
  expect(await ask("GET", `/runs/${id}`)).toMatchObject({ state: "done" });
});
