/** Why jobs, queues and runs wait, and the search for a job or a run. */
import { expect } from "vitest";
import type { ClaimJson, RunJson } from "../../../src/client/json-types.ts";
import { createFixture, it, sidewaysPixels, violationsOf, type Fixture } from "./fixture.ts";

/** Opens the overview, and follows links by their names. */
async function fromOverview({ page, show }: Fixture, ...links: readonly string[]): Promise<void> {
  await show("overview");
  for (const name of links) await page.getByRole("link", { name, exact: true }).first().click();
}

async function failAll({ ask }: Fixture, queue: string, failed: object): Promise<void> {
  const { jobs } = await ask<ClaimJson>("POST", `/queues/${queue}/claims`, { max: 100, wait: 30 });
  await ask("POST", "/attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, failed })) });
}

async function startRun({ ask }: Fixture, step: object, key = "first"): Promise<string> {
  await ask("PUT", "/workflows/order", { steps: { ship: step } });
  return (await ask<RunJson>("POST", "/workflows/order/runs", { key })).id;
}

it("finds a queue without a worker in one click, and says how to start one", async () => {
  const fixture = await createFixture({ timezoneId: "Asia/Kolkata" });
  const { page, sees, ask } = fixture;
  await ask("POST", "/queues/mail/jobs", {});
  await fromOverview(fixture, "Queues");
  await sees(/No worker has asked the queue mail for a job since [\d: -]{19} \+05:30/);
  await page.getByRole("link", { name: "mail", exact: true }).click();
  await sees(/synod work mail --namespace .*Waiting jobs.*no worker/s);
});

it("finds the paused queue of a run in two clicks, and resumes it", async () => {
  const fixture = await createFixture();
  const { page, button, sees, ask } = fixture;
  await ask("POST", "/queues/mail/pause");
  const id = await startRun(fixture, { queue: "mail" });
  await fromOverview(fixture, "Workflows", "order");
  await sees("Step ship: The queue mail is paused.");
  await page.getByRole("link", { name: id }).click();
  await page.getByRole("link", { name: "Open queue" }).click();
  await button("Resume queue").click();
  await sees("No worker has asked");
});

it("finds the event that a run waits for in two clicks", async () => {
  const fixture = await createFixture();
  await startRun(fixture, { event: "paid" });
  await fromOverview(fixture, "Workflows", "order");
  await fixture.sees("Step ship: The run waits for the event paid.");
});

it("finds the error and the next attempt of a run's job in two clicks, and tries it now", async () => {
  const fixture = await createFixture();
  const { page, button, sees, rows } = fixture;
  const id = await startRun(fixture, { queue: "mail" });
  await failAll(fixture, "mail", { message: "the mailbox is full", after: 7200 });
  await fromOverview(fixture, "Workflows", "order");
  const words = /next attempt at the job mail:\S+ is due at .* \(in \d h.*Attempt 1 failed: the mailbox is full/;
  await sees(words);
  await rows.getByRole("link", { name: id }).click();
  await page.locator(".notice", { hasText: words }).waitFor();
  await page.setViewportSize({ width: 360, height: 700 });
  expect([await sidewaysPixels(page), await violationsOf(page)]).toEqual([0, []]);
  await button("Try now").click();
  await sees(/No worker has asked.*last attempt failed: the mailbox is full/);
});

it("finds a job beyond the page and in another state by key or id, and lists the newest first", async () => {
  const fixture = await createFixture();
  const { page, show, sees, rows, ask } = fixture;
  await ask("POST", "/queues/mail/jobs", { jobs: Array.from({ length: 200 }, (_, at) => ({ key: `to/${at + 1} &` })) });
  for (const _ of [1, 2]) await failAll(fixture, "mail", { message: "no", retry: false });
  const { id } = await ask<{ id: string }>("POST", "/queues/mail/jobs", { key: "late" });
  await show("queues/mail?state=dead");
  const names = rows.getByRole("rowheader");
  for (const [text, found] of [
    [` ${id} `, /late\s*waiting$/],
    ["to/150 &", /to\/150 &$/],
  ] as const) {
    await page.getByRole("searchbox").fill(text);
    await expect.poll(async () => names.allInnerTexts()).toEqual([expect.stringMatching(found)]);
  }
  // Other rows may follow, because the filter also searches their dates: 2027-01-01 contains 7-0.
  await page.getByRole("searchbox").fill(id.replace("mail:", ""));
  await expect.poll(async () => names.first().innerText()).toMatch(/late\s*waiting$/);
  await page.getByRole("searchbox").fill("x".repeat(300));
  await sees("Nothing has this key or id");
  await page.getByRole("searchbox").fill("");
  await page.getByRole("link", { name: "Newest first" }).click();
  await expect.poll(async () => names.first().innerText()).toContain("to/200 &");
});

it("finds a run of another state by its key, and opens one by its id", async () => {
  const fixture = await createFixture();
  const { page, show, sees, button, rows, ask } = fixture;
  const id = await startRun(fixture, { event: "paid" }, "order-7");
  await ask("DELETE", `/runs/${id}`);
  await show("workflows/order?state=running");
  await page.getByRole("searchbox").fill("order-7");
  await rows.filter({ hasText: id }).filter({ hasText: "cancelled" }).waitFor();
  await show("workflows");
  await page.getByRole("searchbox", { name: "Id of a run" }).fill(id);
  await button("Open").click();
  await sees("Statecancelled");
});
