/** Queues, jobs, schedules, runs, and the times in them. */
import { expect } from "vitest";
import type { JobJson, QueueJson, RunJson, ScheduleJson } from "../../../src/client/json-types.ts";
import { finish } from "./dead-jobs.ts";
import { createFixture, it, loaded, type Fixture } from "./fixture.ts";

async function addDead(fixture: Fixture, message: string): Promise<string> {
  await fixture.ask("POST", "/queues/mail/jobs", { data: { to: "ada" }, attempts: 1 });
  return finish(fixture, "mail", { failed: { message } });
}

it("leads from the queues to why a job died, and retries one job or all", async () => {
  const fixture = await createFixture();
  const { page, show, rows, button, confirm, sees, ask } = fixture;
  for (const at of [1, 2, 3]) await addDead(fixture, `mailbox ${at} is full`);
  const counts = async () => (await ask<QueueJson>("GET", "/queues/mail")).jobs;
  await show("queues");
  expect(await rows.locator(".number").allInnerTexts()).toEqual(["0", "0", "0", "3", "0", "none"]);
  await rows.getByRole("link", { name: "mail" }).click();
  await rows.filter({ hasText: "mailbox 2 is full" }).getByRole("link").click();
  await sees(/Attempt 1mailbox 2 is full.*"to": "ada"/s);
  await page.goBack();
  await button("Retry", rows.filter({ hasText: "mailbox 1" })).click();
  await expect.poll(async () => rows.count()).toBe(2);
  expect(await counts()).toMatchObject({ waiting: 1, dead: 2 });
  await confirm("Retry all");
  await expect.poll(counts).toMatchObject({ waiting: 3, dead: 0 });
  await show("queues");
  await expect.poll(async () => rows.locator(".number").last().innerText()).toMatch(/^\d+ (s|min)/);
});

it("runs a delayed job now, in a worker that waits", async () => {
  const { show, button, confirm, synod } = await createFixture();
  const { id } = await synod.enqueue("mail", 3, { delay: 86_400 });
  const work = synod.work<number>("mail", ({ data }) => 2 * data);
  await show(`jobs/${id}`);
  await confirm("Run now");
  await expect.poll(async () => button("Run now").count()).toBe(0);
  expect(await synod.job(id, { wait: 120 })).toMatchObject({ state: "done", result: 6 });
  await work.stop();
});

it("starts and pauses a schedule", async () => {
  const { show, rows, button, confirm, sees, ask } = await createFixture();
  await ask("PUT", "/schedules/yearly", { cron: "0 0 29 2 *", zone: "Asia/Tokyo", job: { queue: "mail" } });
  await show("schedules");
  await rows.getByRole("link", { name: "yearly" }).click();
  await sees(/-02-28 15:00:00 UTC.*-02-29 00:00/s);
  await confirm("Start now");
  await button("Pause schedule").click();
  await button("Resume schedule").waitFor();
  expect((await ask<ScheduleJson>("GET", "/schedules/yearly")).paused).toBe(true);
  expect((await ask<QueueJson>("GET", "/queues/mail")).jobs.waiting).toBe(1);
});

it("draws a run in the layers of its own version, follows its progress, and repairs it", async () => {
  const fixture = await createFixture();
  const { page, show, button, confirm, sees, ask } = fixture;
  const steps = {
    slice: { queue: "slice" },
    encode: { queue: "encode", each: "slice.parts", concurrency: 1, attempts: 1 },
    review: { event: "approved", after: ["encode"] },
  };
  await ask("PUT", "/workflows/video", { steps });
  const { id } = await ask<RunJson>("POST", "/workflows/video/runs", {});
  await ask("PUT", "/workflows/video", { steps: { other: { queue: "other" } } });
  expect(await ask("GET", `/runs/${id}`)).not.toHaveProperty("definition");
  await show(`runs/${id}`);
  const node = (name: string) => page.locator(".graph a", { has: page.getByText(name, { exact: true }) });
  const lefts = await Promise.all(Object.keys(steps).map(async (name) => (await node(name).boundingBox())?.x ?? NaN));
  expect(lefts).toEqual([...new Set(lefts)].toSorted((a, b) => a - b));
  expect(await page.locator(".edge").count()).toBe(2);
  await finish(fixture, "slice", { done: { parts: 2 } });
  await finish(fixture, "encode", { done: 1 });
  await node("encode").getByText("1 of 2", { exact: true }).waitFor();
  expect(await node("encode").locator(".fill").first().getAttribute("width")).toBe("66");
  await finish(fixture, "encode", { failed: { message: "no codec" } });
  await node("encode").click();
  await sees(/Jobs of step encode.*no codec/s);
  await confirm("Retry run");
  await finish(fixture, "encode", { done: 2 });
  await node("review").click();
  await button("Send the event").click();
  await page.getByLabel("Data (JSON)").fill("null");
  await button("Send the event", page.getByRole("dialog")).click();
  await sees("Steps done3 of 3");
});

it("counts skipped steps apart, and opens a finished run at its last step that has run", async () => {
  const fixture = await createFixture();
  const { show, sees, rows, ask } = fixture;
  await ask("PUT", "/workflows/w", { steps: { a: { queue: "a" }, b: { queue: "b", if: "a" } } });
  const { id } = await ask<RunJson>("POST", "/workflows/w/runs", {});
  const job = await finish(fixture, "a", { done: false });
  await show(`runs/${id}`);
  await sees(/Steps done1 of 2, 1 skipped.*Jobs of step a/s);
  expect(await rows.locator(".cell").allInnerTexts()).toEqual(["0", job, "done", "false"]);
});

it("shows all times in the chosen zone, names it, and remembers the choice", async () => {
  const fixture = await createFixture({ timezoneId: "America/St_Johns" });
  const { page, show, button, ask } = fixture;
  const id = await addDead(fixture, "no");
  const ended = new Date((await ask<JobJson>("GET", `/jobs/${id}`)).endedAt ?? NaN);
  const times = page.locator("time");
  await show(`jobs/${id}`);
  for (const text of await times.allInnerTexts()) expect(text).toMatch(/ -0[23]:30$/);
  const local = await page.locator(".facts time").last().innerText();
  expect(Date.parse(local.replace(" ", "T").replace(" ", ""))).toBe(ended.getTime() - ended.getMilliseconds());
  await button("Settings").click();
  await button("UTC").click();
  await page.reload();
  await loaded(page);
  for (const text of await times.allInnerTexts()) expect(text).toMatch(/ UTC$/);
  const time = page.locator(".facts time").last();
  await time.selectText();
  expect(await page.evaluate(() => getSelection()?.toString())).toBe(
    `${ended.toISOString().slice(0, 19).replace("T", " ")} UTC`,
  );
  expect(await time.getAttribute("title")).toBe(ended.toISOString());
});

it("finds a row by the time that was copied from it", async () => {
  const { page, show, rows, ask } = await createFixture({ timezoneId: "Asia/Kolkata" });
  await ask("POST", "/queues/mail/jobs", { jobs: [3_600, 7_200, 10_800].map((delay) => ({ delay, data: delay })) });
  await show("queues/mail");
  const time = rows.filter({ hasText: "7200" }).locator("time");
  for (const text of [await time.innerText(), await time.getAttribute("title")]) {
    await page.getByRole("searchbox").fill(text ?? "");
    await expect.poll(async () => rows.locator(".wide").allInnerTexts()).toEqual(["7200"]);
  }
});
