/** Locks, elections, leases, decisions and services. */
import { expect } from "vitest";
import type { LookupJson } from "../../../src/client/json-types.ts";
import { createFixture, it } from "./fixture.ts";

it.for([
  ["locks", "owner"],
  ["elections", "value"],
] as const)("shows who holds and who waits in %s, and removes an entry", async ([view, field]) => {
  const { page, show, rows, confirm, ask, sees } = await createFixture();
  await show(`${view}/a%2Fb`);
  await sees("Nothing here");
  await ask("POST", `/${view}/a%2Fb`, { ttl: 600, [field]: "first" });
  /** One request waits for a minute at most. @returns the problem, or "first in line". */
  const enter = async (who: string): Promise<string> =>
    ask("POST", `/${view}/a%2Fb`, { ttl: 600, wait: 60, [field]: who }).then(
      () => "first in line",
      async ({ message }: Error) => (message.includes('"status":409') ? enter(who) : message),
    );
  const second = enter("second");
  await show(view);
  await expect
    .poll(async () => (await rows.locator(".cell").allInnerTexts()).slice(0, 3))
    .toEqual(["a/b", "first", "1"]);
  await rows.getByRole("link", { name: "a/b" }).click();
  const entries = async (): Promise<string[]> => rows.locator("th, .wide").allInnerTexts();
  const holds = view === "locks" ? "Holds the lock" : "Leads";
  await expect.poll(entries).toEqual([holds, "first", "Waits, no. 1", "second"]);
  expect(await rows.locator("time").count()).toBe(2);
  await sees("of 10 min");
  await confirm("Remove", rows.last());
  expect(await second).toContain("lock-lost");
  const third = enter("third");
  await page.mouse.move(5, 5);
  await expect.poll(entries).toEqual([holds, "first", "Waits, no. 1", "third"]);
  await confirm("Remove", rows.first());
  expect(await third).toBe("first in line");
  await expect.poll(entries).toEqual([holds, "third"]);
});

it("looks up a decision", async () => {
  const { synod, page, show, sees } = await createFixture();
  await synod.decide("order/7", "shipped");
  await show("decisions");
  for (const [id, text] of [
    ["order/8", "No value has been chosen"],
    ["order/7", "shipped"],
  ] as const) {
    await page.getByRole("searchbox", { name: "Id of a decision" }).fill(id);
    await page.keyboard.press("Enter");
    await sees(text);
  }
});

it("lists decisions by prefix and in pages, and waits for one", async () => {
  const { synod, page, show, sees, rows, button, ask } = await createFixture();
  await Promise.all(Array.from({ length: 103 }, async (_, at) => synod.decide(`order/${100 + at}`, `parcel ${at}`)));
  await ask("PUT", "/quota", { bytes: 5_000_000, decisions: true });
  await show("decisions");
  await sees(/All decisions take 2\d.* of 5.*MB allowed/);
  await expect.poll(async () => rows.count()).toBe(100);
  await button("Next").click();
  await expect.poll(async () => rows.count()).toBe(3);
  await page.getByRole("searchbox", { name: "Prefix" }).fill("order/11");
  await page.keyboard.press("Enter");
  await expect.poll(async () => rows.count()).toBe(10);
  await page.getByRole("link", { name: "order/117" }).click();
  await sees(/parcel 17.*Confirmed by [23] of 3 regions/s);

  const waiting = page.waitForRequest(/\/decisions\/winner\?wait=/);
  await page.getByRole("searchbox").fill("winner");
  await page.keyboard.press("Enter");
  await waiting;
  await sees("This view waits for one");
  await synod.decide("winner", "ada");
  await sees(/ada.*Confirmed by/s);
});

it("counts instances by health, and starts and ends a maintenance", async () => {
  const { show, rows, button, confirm, ask } = await createFixture();
  for (const [at, status] of ["passing", "warning", "warning", "critical", "critical", "critical"].entries()) {
    await ask("PUT", `/services/web/web-${at}`, {
      address: "2001:db8::1",
      port: 80,
      checks: [{ kind: "plain", status }],
    });
  }
  const healthy = async (): Promise<number> => (await ask<LookupJson>("GET", "/services/web")).instances.length;
  await show("services");
  expect(await rows.locator(".number").allInnerTexts()).toEqual(["1", "2", "3", "0"]);
  await show("services/web");
  expect(await rows.count()).toBe(6);
  expect(await rows.first().innerText()).toContain("[2001:db8::1]:80");
  await confirm("Start maintenance", rows.filter({ hasText: "web-0" }));
  expect(await healthy()).toBe(2);
  await button("End maintenance").click();
  await expect.poll(healthy).toBe(3);
});
