/** Names that look alike or need escaping, and single columns, filters and messages. */
import { expect } from "vitest";
import type { ScheduleJson } from "../../../src/client/json-types.ts";
import { createFixture, it, sidewaysPixels, violationsOf } from "./fixture.ts";
import { propose } from "./proposing.ts";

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

it("invites a first proposal in an empty namespace, and explains its result on a phone", async () => {
  const fixture = await createFixture({ viewport: { width: 320, height: 640 } });
  const { synod, page, show, sees, button } = fixture;
  await show("");
  await button("Propose").click();
  await sees(/Your proposal won.*lunch is pizza.*took [\d,]+\sms.*Confirmed by 2 of 3 regions, a majority/);
  const states = await page.locator(".majority small").allInnerTexts();
  expect(states.toSorted()).toEqual(["Confirmed", "Confirmed", "Not needed"]);
  expect([await violationsOf(page), await sidewaysPixels(page)]).toEqual([[], 0]);
  await propose(fixture, "lunch", "soup");
  await sees(/Another proposal won.*lunch is pizza/);
  expect((await synod.decision("lunch"))?.text()).toBe("pizza");
  await page.reload();
  await sees("All 3 regions work");
  expect(await button("Propose").count()).toBe(0);
});

it("lists the decision of another client without a click", async () => {
  const { synod, page, show, sees, rows } = await createFixture();
  await page.clock.install();
  await show("decisions");
  await sees("No value has been chosen yet");
  await synod.decide("winner", "ada");
  await page.clock.fastForward(3_000);
  await rows.filter({ hasText: "ada" }).waitFor();
});

it("tells the winner that the chosen value equals its own, after a lost response and a reload", async () => {
  const fixture = await createFixture();
  const { page, show, sees } = fixture;
  await show("decisions");
  await page.route(/\/decisions\/./, async (route) => route.fetch().then(async () => route.abort()), { times: 1 });
  await propose(fixture, "lunch", "crêpes");
  await sees("Propose the same value again");
  await page.reload();
  await propose(fixture, "lunch", "crêpes");
  await sees("The chosen value equals yoursThe value of lunch is crêpes");
});
