/** A dialog says what its button will do, and the write is refused if that no longer holds. */
import { expect } from "vitest";
import type { ClaimJson, RunJson } from "../../../src/client/json-types.ts";
import { failAll, finish } from "./dead-jobs.ts";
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

const saga = { steps: { charge: { queue: "charge" }, refund: { queue: "refund", onFailure: true } } };

it("[J107] refunds no run that a colleague has retried while Clean up was open, and asks for each change", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask } = fixture;
  const dialog = page.getByRole("dialog");
  await ask("PUT", "/workflows/order", saga);
  const { id } = await ask<RunJson>("POST", "/workflows/order/runs", {});
  await ask("DELETE", `/runs/${id}?clean-up=false`);
  await show(`runs/${id}`);
  await button("Clean up").click();
  await ask("POST", `/runs/${id}/retry`);
  await button("Clean up", dialog).click();
  await dialog
    .filter({ hasText: /changed meanwhile.*is now running.*cancel it, and run its clean-up: refund/s })
    .waitFor();
  expect(await ask("GET", `/runs/${id}`)).toMatchObject({ steps: { charge: { state: "running" } } });

  await finish(fixture, "charge", { done: 1 });
  await button("Clean up anyway").click();
  await dialog.getByText("is now done").waitFor();
  await button("Clean up anyway").click();
  await page.getByRole("status").getByText("Nothing was cancelled").waitFor();
});

it("[J108] says which clean-up a start or the cancel of a job begins, and shows a charge that still succeeds", async () => {
  const { page, show, button, ask, sees } = await createFixture();
  const dialog = page.getByRole("dialog");
  await ask("PUT", "/workflows/order", saga);
  const settings = { cron: "@yearly", zone: "UTC", overlap: "replace", cleanUp: true, run: { workflow: "order" } };
  await ask("PUT", "/schedules/yearly", settings);
  const { id } = await ask<{ id: string }>("POST", "/schedules/yearly/start");
  await show("schedules/yearly");
  await button("Start now").click();
  await dialog.getByText("Its clean-up runs").waitFor();

  const [job] = (await ask<ClaimJson>("POST", "/queues/charge/claims", { wait: 30 })).jobs;
  await show(`jobs/${job?.id}`);
  await button("Cancel job").click();
  await dialog.getByText("Its clean-up starts: refund").waitFor();

  await ask("DELETE", `/runs/${id}?clean-up=false`);
  await ask("POST", "/attempts", { attempts: [{ id: job?.id, token: job?.token, done: 1 }] });
  await show(`runs/${id}`);
  await sees(/Steps done1 of 2.*done despite the cancel/s);
});
