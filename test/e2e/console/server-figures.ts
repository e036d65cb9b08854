/** The console shows the server's figures, so its views agree with each other. */
import { createServer } from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { expect } from "vitest";
import type { ScheduleJson } from "../../../src/client/json-types.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { createFixture, it, undoAfterTest } from "./fixture.ts";

it("counts maintenance alike in the list and on the page, and reports a service without a passing instance", async () => {
  const { show, sees, rows, ask } = await createFixture();
  const register = ["warning", "warning", "passing"].map((status, at) => ({
    ...{ service: "web", instance: `web-${at}`, address: "127.0.0.1", port: 80, ttl: 3_600 },
    checks: [{ kind: "plain", status }],
  }));
  await ask("POST", "/services", {
    register: [...register, { ...register[2], service: "web-admin", instance: "admin" }],
  });
  await show("");
  await sees("Nothing needs attention");
  await ask("PUT", "/services/web/web-2/maintenance", { reason: "repair" });
  await show("services");
  expect(await rows.first().locator("td.number").allInnerTexts()).toEqual(["0", "2", "0", "1"]);
  await show("services/web");
  await sees("All instances3Critical0Warning2In maintenance1Passing0");
  await show("");
  await sees(/1 item needs attention.*service web has a warning, so lookups of passing instances find none/s);
});

it("shows one next start for a schedule with jitter, and says that its workflow was deleted", async () => {
  const { page, show, sees, rows, ask, confirm } = await createFixture();
  await ask("PUT", "/workflows/order", { steps: { ship: { queue: "ship" } } });
  await ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", jitter: 3_600, run: { workflow: "order" } });
  const { nextAt = "", offset = 0, nextStartAt = "" } = await ask<ScheduleJson>("GET", "/schedules/yearly");
  expect(offset).toBeGreaterThan(0);
  expect(Date.parse(nextStartAt) - Date.parse(nextAt)).toBe(Math.round(offset * 1000));
  const start = page.locator(`time[datetime="${new Date(nextStartAt).toISOString()}"]`);
  await show("schedules");
  await rows.filter({ hasText: "active", has: start }).waitFor();
  await show("schedules/yearly");
  await page.locator("dl > div", { hasText: "Next start", has: start }).waitFor();

  await ask("DELETE", "/workflows/order");
  await sees("This schedule starts nothing, because its workflow was deleted");
  expect(await page.locator("main").innerText()).not.toMatch(/Planned times|Start now/);
  await show("schedules");
  await rows.filter({ hasText: "workflow deleted" }).waitFor();
  expect(await page.locator("main .badge.good").count()).toBe(0);
  await show("schedules/yearly");
  await confirm("Delete schedule");
  await sees("This namespace has no schedules");
});

it("follows a pushed queue from a refusing target to its done job", async () => {
  const server = await startSingle({ dataDir: null, port: 0, checkPrivate: true });
  undoAfterTest(server.stop);
  const { page, show, sees, rows, ask } = await createFixture({}, server.url);
  let status = 503;
  const target = createServer((_, response) => response.writeHead(status).end()).listen(0, "127.0.0.1");
  undoAfterTest(() => target.close());
  await once(target, "listening");
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}/hook`;
  await ask("PUT", "/queues/hooks", { push: { url }, attempts: 100, backoff: { delay: 1, max: 1 } });
  await ask("POST", "/queues/hooks/jobs", {});
  await show("queues");
  await rows.filter({ hasText: "pushes fail" }).getByRole("link", { name: "hooks" }).click();
  await sees(new RegExp(`Pushed to${url}.*Last push.*503`, "s"));
  status = 200;
  await page.getByRole("link", { name: "Done 1" }).waitFor();
  await page.locator("main:not(:has-text('Last push'))").waitFor();
});
