/** The console shows, finds, copies and writes back the numbers in users' data with the digits that are stored. */
import { expect } from "vitest";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { failAll } from "./dead-jobs.ts";
import { createFixture, it, type Fixture } from "./fixture.ts";

/** A double would change each of these numbers. */
const data = "[3544790567247868102,-9007199254740993,0.12345678901234567890,10.50,1e400]";

/** Sends JSON as text, which keeps its digits. */
async function send<Json>({ url, namespace }: Fixture, method: string, path: string, body: string): Promise<Json> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${url}/ns/${namespace}${path}`, { method, headers, body });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Json;
}

async function finish(fixture: Fixture, queue: string, result: string): Promise<void> {
  const [job] = (await fixture.ask<ClaimJson>("POST", `/queues/${queue}/claims`, {})).jobs;
  await send(fixture, "POST", "/attempts", `{"attempts":[{"id":"${job?.id}","token":${job?.token},"done":${result}}]}`);
}

async function expectShown({ page, show }: Fixture, view: string, times: number): Promise<void> {
  await show(view);
  const shown = async (): Promise<string> => (await page.locator("main").innerText()).replaceAll(/\s/g, "");
  await expect.poll(async () => (await shown()).split(data).length - 1).toBe(times);
}

it("keeps the digits of a job's data and result, also in the filter and the clipboard", async () => {
  const fixture = await createFixture({ permissions: ["clipboard-read", "clipboard-write"] });
  const { page, button, sees } = fixture;
  const { id } = await fixture.synod.enqueue("mail", 1, { delay: 3_600 });
  await send(fixture, "POST", "/queues/mail/jobs", `{"data":${data}}`);
  await expectShown(fixture, "queues/mail?state=waiting", 1);
  await page.getByRole("searchbox").fill("3544790567247868102");
  await sees("1 found");
  const found = await fixture.rows.getByRole("link").innerText();
  expect(found).not.toBe(id);

  await finish(fixture, "mail", data);
  await expectShown(fixture, `jobs/${found}`, 2);
  await button("Copy JSON").first().click();
  await expect.poll(async () => page.evaluate(async () => navigator.clipboard.readText())).toBe(data);
});

it("keeps the digits of a schedule's data, and of a run's input, results, items and conditions", async () => {
  const fixture = await createFixture();
  const { show, sees, button } = fixture;
  await send(fixture, "PUT", "/schedules/daily", `{"every":86400,"job":{"queue":"mail","data":${data}}}`);
  await expectShown(fixture, "schedules/daily", 1);

  await fixture.ask("PUT", "/workflows/all", { steps: { all: { queue: "work", each: "input" } } });
  const run = await send<{ id: string }>(fixture, "POST", "/workflows/all/runs", `{"input":[1,${data}]}`);
  await finish(fixture, "work", data);
  await failAll(fixture, "work", () => "no");
  await expectShown(fixture, `runs/${run.id}`, 3);

  const steps = `{"ask":{"event":"id"},"pay":{"queue":"pay","if":"ask","equals":3544790567247868102}}`;
  await send(fixture, "PUT", "/workflows/ask", `{"steps":${steps}}`);
  const { id } = await fixture.ask<{ id: string }>("POST", "/workflows/ask/runs", {});
  await show(`runs/${id}`);
  await button("Send the event").click();
  const dialog = fixture.page.getByRole("dialog");
  expect(await dialog.innerText()).toContain("such as 3544790567247868102");
  await dialog.getByRole("textbox").fill(data);
  await button("Send the event", dialog).click();
  await sees(data);
});

it("keeps the digits of a key's value through an edit", async () => {
  const fixture = await createFixture();
  const { synod, page, button, sees, ask } = fixture;
  await synod.put("ids", data);
  await expectShown(fixture, "keys/ids", 2);
  await button("Edit").click();
  await page.getByRole("textbox").fill(`${await page.getByRole("textbox").inputValue()} `);
  await button("Save").click();
  await sees("Version2");
  expect(await ask("GET", "/kv?prefix=ids")).toMatchObject({ keys: [{ value: `${data} ` }] });
});
