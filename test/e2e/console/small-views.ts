/** Names that look alike or need escaping, and single columns, filters and messages. */
import { expect } from "vitest";
import type { ScheduleJson } from "../../../src/client/json-types.ts";
import { createFixture, it, violationsOf } from "./fixture.ts";

it("opens a service with Consul's names, maintains its instance, and filters by port and metadata", async () => {
  const { url, namespace, synod, page, show, sees, rows, confirm, button } = await createFixture();
  const register = async (ID: string, Port: number, rack: string): Promise<unknown> => {
    const body = JSON.stringify({ Name: "billing.api", ID, Port, Meta: { rack }, Check: { TTL: "600s" } });
    return (await fetch(`${url}/ns/${namespace}/v1/agent/service/register`, { method: "PUT", body })).text();
  };
  await Promise.all([register("nomad/task#1", 8443, "north"), register("other", 9000, "south")]);
  await show("services");
  await page.getByRole("link", { name: "billing.api" }).click();
  for (const text of [":8443", "rack=north"]) {
    await page.getByLabel("Filter instances").fill(text);
    await sees("1 of 2");
    expect(await rows.innerText()).toContain("nomad/task#1");
  }

  await confirm("Start maintenance");
  await button("End maintenance").waitFor();
  const service = synod.service("billing.api");
  await service.maintenance("nomad/task#1", null);
  expect(await service.instance("nomad/task#1")).toMatchObject({ checks: [{ kind: "ttl" }] });
});

it("asks before it decides an id with an outer space, and shows that space", async () => {
  const { synod, page, show, sees, rows, button } = await createFixture();
  await synod.decide("orders/7", "shipped");
  await show("decisions");
  await page.getByLabel("Id", { exact: true }).fill("orders/7 ");
  await page.getByLabel("Value", { exact: true }).fill("lost");
  await button("Propose").click();
  await page.locator("input[type=checkbox]:invalid:focus").waitFor();
  expect(await violationsOf(page)).toEqual([]);

  await page.getByLabel("Keep the outer spaces of orders/7\\u0020").check();
  await button("Propose").click();
  await sees("Your proposal won");
  await expect.poll(async () => rows.locator("th").allInnerTexts()).toEqual(["orders/7", "orders/7\\u0020"]);

  await show("new-key");
  await page.getByLabel("Key", { exact: true }).fill(" a");
  await page.getByLabel("Keep the outer spaces of \\u0020a").waitFor();
});

it("writes the examples of the reference for the open namespace", async () => {
  const { url, namespace, show, sees } = await createFixture();
  await show("api/putKey");
  await sees(` ${url}/ns/${namespace}/kv/`);
});

it("lists the next start of each schedule that is not paused", async () => {
  const { page, show, rows, ask } = await createFixture({ viewport: { width: 1100, height: 700 } });
  const settings = { cron: "30 2 1 1 *", zone: "UTC", jitter: 600, job: { queue: "reports" } };
  await Promise.all(["paused", "yearly"].map(async (name) => ask("PUT", `/schedules/${name}`, settings)));
  await ask("POST", "/schedules/paused/pause");
  const { next, offset = 0 } = await ask<ScheduleJson>("GET", "/schedules/yearly");
  await show("schedules");
  const cells = rows.locator('[data-label="Next start"]');
  expect(await cells.first().innerText()).toBe("none");
  const start = new Date(Date.parse(next[0]?.at ?? "") + offset * 1000);
  expect(await cells.last().locator("time").getAttribute("datetime")).toBe(start.toISOString());
  expect(
    await page
      .locator("table")
      .evaluate((table: HTMLElement) => table.offsetWidth - (table.parentElement?.clientWidth ?? 0)),
  ).toBe(0);
});

it("shows the time left only for the holder of a lock", async () => {
  const { synod, show, sees, rows } = await createFixture();
  const held = await synod.lock("deploy", { ttl: 600 });
  const waiting = synod.lock("deploy", { ttl: 600, wait: 120 });
  await show("locks/deploy");
  await sees("Waits, no. 1");
  const times = await rows.locator('[data-label="Time left"]').allInnerTexts();
  expect(times).toEqual([expect.stringContaining("of 10 min"), "not started"]);
  await held.release();
  await (await waiting).release();
});

it("links to the namespace of a moved key, instead of advising a path", async () => {
  const { namespace, page, show, sees, ask } = await createFixture();
  for (const state of ["frozen", "moved"]) await ask("PUT", "/moves?prefix=b/", { to: `${namespace}-new`, state });
  await show("keys/b%2F1");
  await page
    .locator(".problem")
    .getByRole("link", { name: `${namespace}-new` })
    .click();
  await sees("This key does not exist");
});
