/** The attempts of a job with their stacks, and the charts of queues. */
import { expect } from "vitest";
import type { RunningJob } from "../../../src/client/index.ts";
import { createFixture, it, sidewaysPixels, violationsOf } from "./fixture.ts";

function openMailbox(attempt: number): never {
  throw new Error(`the mailbox is <b>full</b> (${attempt})`);
}

it("shows the stack of a handler that throws, the attempts in order, and the queue's chart", async () => {
  const { page, synod, show, rows, sees } = await createFixture();
  await synod.queue("mail").update({ backoff: { delay: 1, factor: 1 } });
  const { id } = await synod.enqueue("mail", { to: "ada" });
  const options = { worker: "mailer-1", sigterm: false, onFailure: () => undefined };
  let runs = 0;
  const work = synod.work("mail", options, (job: RunningJob): unknown =>
    (runs += 1) === 2 ? (job.snooze as (seconds: number) => unknown)(1) : job.attempt > 2 || openMailbox(job.attempt),
  );
  await expect.poll(async () => (await synod.job(id)).state).toBe("done");
  await work.stop();

  const chart = page.getByRole("img", { name: "In the last hour: 1 added, 1 done, 2 failed attempts, 0 dead" });
  await show("queues");
  await chart.waitFor();
  await rows.getByRole("link", { name: "mail" }).click();
  await sees(/Last hour.*Added1Done1Failed attempts2Dead0/s);
  expect(await chart.locator(".bad:not([height='0'])").count()).toBeGreaterThan(0);
  expect(await violationsOf(page)).toEqual([]);

  await rows.getByRole("link", { name: id }).click();
  await sees(
    /Attempt 1.*failed.*after.*mailer-1.*Not counted.*snoozed.*Attempt 2.*failed.*mailer-1.*Attempt 3.*done.*mailer-1/s,
  );
  const stacks = page.locator("tbody pre:visible");
  expect(await stacks.allInnerTexts()).toEqual([
    expect.stringMatching(/^Error: the mailbox is <b>full<\/b> \(2\)\n +at openMailbox .*attempts\.ts:7/),
  ]);
  await rows.first().getByText("Stack", { exact: true }).click();
  expect(await stacks.count()).toBe(2);
  expect(await violationsOf(page)).toEqual([]);
  await page.setViewportSize({ width: 360, height: 700 });
  expect(await sidewaysPixels(page)).toBe(0);
});
