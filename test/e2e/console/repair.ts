/** Repairing a run: finding the failed item, retrying from a step, and sending an event with data. */
import { expect } from "vitest";
import type { AttentionJson, RunJson } from "../../../src/client/json-types.ts";
import { finish } from "./dead-jobs.ts";
import { createFixture, it, undoAfterTest, violationsOf, type Fixture } from "./fixture.ts";

async function startRun({ ask }: Fixture, steps: object, input: unknown = null): Promise<string> {
  await ask("PUT", "/workflows/w", { steps });
  return (await ask<RunJson>("POST", "/workflows/w/runs", { input })).id;
}

const writesOf = ({ requests }: Fixture): readonly unknown[] =>
  requests.filter((one) => one.method() === "POST").map((one) => one.postData()?.replace(/,?"ifEndedAt":\d+/, ""));

async function sendEvent({ page, button }: Fixture, text: string): Promise<void> {
  await page.getByLabel("Data (JSON)").fill(text);
  await button("Send the event", page.getByRole("dialog")).click();
}

it("shows a failed item beyond the first page, and repairs and approves its run", async () => {
  const fixture = await createFixture();
  const { synod, page, show, sees, button, confirm, ask } = fixture;
  const parts = Array.from({ length: 120 }, (_, at) => `part-${at}`);
  const steps = {
    encode: { queue: "encode", each: "input", attempts: 1 },
    review: { event: "reviewed", after: ["encode"] },
    publish: { queue: "publish", if: "review.approved" },
  };
  const id = await startRun(fixture, steps, parts);
  const encoded: string[] = [];
  let broken = "part-105";
  const worker = synod.work<{ item: string }>("encode", { concurrency: 8, onFailure: () => undefined }, (job) => {
    if (job.data.item === broken) throw new Error("no codec");
    encoded.push(job.data.item);
    job.keepResult();
  });
  undoAfterTest(async () => worker.stop());
  await synod.run(id).ended();
  await show(`runs/${id}`);
  await sees(/Failed job of step encode.*105.*"part-105".*no codec/s);
  expect(await page.locator(".node.bad .progress").textContent()).toMatch(/^1 failed/);
  await page.locator(".panel", { hasText: "Failed job" }).getByRole("link").click();
  await sees(/Attempt 1.*no codec/s);
  await page.getByRole("link", { name: "Open run" }).click();

  broken = "";
  await confirm("Retry run");
  await button("Send the event").click();
  expect(await page.getByRole("dialog").innerText()).toContain('publish runs only with data such as {"approved":true}');
  await sendEvent(fixture, '{"approved":true}');
  await finish(fixture, "publish", { done: true });
  await sees("Steps done3 of 3");
  expect(encoded.toSorted()).toEqual(parts.toSorted());
  const { items } = await ask<AttentionJson>("GET", "/attention");
  expect(items.filter(({ severity }) => severity === "critical")).toEqual([]);
});

it("sends no event with bad JSON, keeps refused data for a correction, and rounds no number", async () => {
  const fixture = await createFixture();
  const { page, show, sees, button } = fixture;
  await show(`runs/${await startRun(fixture, { review: { event: "reviewed" } })}`);
  await button("Send the event").click();
  const alerts = async (hasText: RegExp) => page.getByRole("dialog").getByRole("alert").filter({ hasText }).waitFor();
  await sendEvent(fixture, " ");
  await alerts(/Enter the data as JSON/);
  await sendEvent(fixture, "{approved: true}");
  await alerts(/not valid JSON.*position 1.*Nothing was sent/);
  expect(writesOf(fixture)).toEqual([]);
  expect(await violationsOf(page)).toEqual([]);

  const tooLarge = JSON.stringify("x ".repeat(35_000));
  await sendEvent(fixture, tooLarge);
  await alerts(/Nothing was changed/);
  expect(await page.getByLabel("Data (JSON)").inputValue()).toBe(tooLarge);
  await sendEvent(fixture, "12345678901234567891");
  await sees("Steps done1 of 1");
  expect(writesOf(fixture).at(-1)).toBe('{"data":12345678901234567891}');
});

it("demands a step for the retry after a clean-up, and says what each choice does", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button } = fixture;
  const id = await startRun(fixture, {
    charge: { queue: "charge" },
    ship: { queue: "ship", after: ["charge"], attempts: 1 },
    refund: { queue: "refund", onFailure: true },
  });
  await finish(fixture, "charge", { done: "R-1" });
  await finish(fixture, "ship", { failed: { message: "no stock" } });
  await finish(fixture, "refund", { done: true });
  await show(`runs/${id}`);
  await button("Retry run").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("The clean-up has begun: refund").waitFor();
  await button("Retry run", dialog).click();

  const choose = async (label: string) => dialog.getByLabel("Retry from").selectOption({ label });
  await choose("Where the run stopped");
  await dialog.getByText("This retry could build on work that is undone.").waitFor();
  expect(await violationsOf(page)).toEqual([]);
  await choose("The start of charge");
  await dialog.getByText("done: charge, ship.").waitFor();
  expect(await dialog.innerText()).toContain("Retry anyway");
  await choose("The clean-up step refund");
  await dialog.getByText("done: refund. Only clean-up steps run.").waitFor();
  expect(await dialog.innerText()).not.toContain("Retry anyway");
  await button("Retry run", dialog).click();
  await dialog.waitFor({ state: "detached" });
  expect(writesOf(fixture)).toEqual(['{"from":"refund"}']);
  expect((await synod.run(id).get()).steps).toMatchObject({ charge: { state: "done" }, refund: { state: "running" } });
});

it("[J107] has a button for each way to cancel a run with a clean-up, and starts that later", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button } = fixture;
  const steps = { charge: { queue: "charge" }, refund: { queue: "refund", onFailure: true } };
  const press = async (label: string, id: string): Promise<readonly unknown[]> => {
    const dialog = page.getByRole("dialog");
    await button(label).click();
    await button(label, dialog).click();
    await dialog.waitFor({ state: "detached" });
    const run = await synod.run(id).get();
    return [run.state, run.steps["refund"]?.state];
  };

  const first = await startRun(fixture, steps);
  await show(`runs/${first}`);
  expect(await press("Cancel without clean-up", first)).toEqual(["cancelled", "pending"]);
  expect(await press("Clean up", first)).toEqual(["running", "running"]);
  expect(await press("Stop the clean-up", first)).toEqual(["cancelled", "cancelled"]);

  const second = await startRun(fixture, steps);
  await show(`runs/${second}`);
  expect(await press("Cancel and clean up", second)).toEqual(["running", "running"]);
});

it("[J104] retries the other steps only if the box is ticked", async () => {
  const fixture = await createFixture();
  const { page, show, button } = fixture;
  const id = await startRun(fixture, {
    charge: { queue: "charge" },
    ship: { queue: "ship", after: ["charge"], attempts: 1 },
    alert: { queue: "alert", onFailure: true },
  });
  await finish(fixture, "charge", { done: "R-1" });
  await finish(fixture, "ship", { failed: { message: "no stock" } });
  await finish(fixture, "alert", { done: true });
  await show(`runs/${id}`);
  await button("Retry run").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Retry from").selectOption({ label: "Where the run stopped" });
  await button("Retry run", dialog).click();
  await dialog.getByText('or tick "Retry anyway"').waitFor();

  await dialog.getByLabel("Retry anyway").check();
  await button("Retry run", dialog).click();
  await dialog.waitFor({ state: "detached" });
  expect(writesOf(fixture)).toEqual(['{"force":true}']);
});

it("repeats the review of a run that is done", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button } = fixture;
  const run = synod.run(await startRun(fixture, { review: { event: "reviewed" } }));
  await run.send("reviewed", false);
  await show(`runs/${run.id}`);
  await button("Retry run").click();
  await page.getByLabel("Retry from").selectOption("review");
  await button("Retry run", page.getByRole("dialog")).click();
  await button("Send the event").click();
  await sendEvent(fixture, "true");
  expect((await run.ended()).steps["review"]?.result).toBe(true);
});
