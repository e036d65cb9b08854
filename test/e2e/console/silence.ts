/** Green needs a recent answer. These tests wait for the console's real timers. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { createFixture, it, loaded, undoAfterTest } from "./fixture.ts";

/** The visible elements whose text or background has the colour of a good state. */
const greenCount = async (page: Page): Promise<number> =>
  page.evaluate(() => {
    const green = getComputedStyle(document.documentElement).getPropertyValue("--good");
    const all = [...document.querySelectorAll("main *")];
    return all.filter((one) => getComputedStyle(one).getPropertyValue("--tone") === green).length;
  });

/** A proxy that can accept requests without answering them, or refuse them. */
async function startProxy(url: string) {
  const state = { mode: "passes" as "passes" | "hangs" | "refuses", sockets: new Set<Socket>() };
  const server = createServer((near) => {
    const far = connect(Number(new URL(url).port), "127.0.0.1");
    state.sockets.add(near);
    near.on("data", (bytes) =>
      state.mode === "refuses" ? near.destroy() : state.mode === "passes" && far.write(bytes),
    );
    far.pipe(near);
    for (const one of [near, far]) one.on("error", () => undefined).on("close", () => [near.destroy(), far.destroy()]);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const reset = (): void => state.sockets.forEach((one) => one.destroy());
  undoAfterTest(() => [server.close(), reset()]);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, state, reset };
}

it.for(["hangs", "refuses"] as const)("shows nothing green within two polls of a server that %s", async (mode) => {
  const { url, namespace, context, ask } = await createFixture();
  const proxy = await startProxy(url);
  await ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3_600 });
  await ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", job: { queue: "reports" } });
  const pages: Page[] = [];
  for (const view of ["", "services/web", "schedules", "decisions", "keys"]) {
    const page = await context.newPage();
    await page.goto(`${proxy.url}/ns/${namespace}/#/${view}`);
    await loaded(page);
    pages.push(page);
  }
  const greens = async (): Promise<readonly boolean[]> =>
    Promise.all(pages.map(async (page) => (await greenCount(page)) > 0));
  await expect.poll(greens).not.toContain(false);

  proxy.state.mode = mode;
  await sleep(7_500);
  expect(await greens()).not.toContain(true);
  expect(await pages[0]?.locator("main").innerText()).not.toMatch(/Live|Nothing needs attention|regions work/);

  proxy.state.mode = "passes";
  proxy.reset();
  await expect.poll(greens).not.toContain(false);
});

it("stays green while it polls slowly or awaits a decision, and not after its polling has stopped", async () => {
  const { page, synod, show, sees } = await createFixture();
  await synod.put("a", "");
  await show("decisions/open");
  await sleep(12_000);
  expect(await page.locator(".freshness").innerText()).toContain("Live");

  await page.clock.install();
  await page.reload();
  await show("");
  await sees("Nothing needs attention");
  // The pace slows after a minute. The poll that is planned by then must still leave in time.
  for (let ms = 0; ms < 80_000; ms += 1_000) {
    await page.clock.runFor(1_000);
    await page.evaluate(async () => (await fetch("status")).text());
    expect(await page.locator(".freshness").innerText(), `after ${ms} ms`).toContain("Live");
  }
  await page.clock.fastForward(16 * 60_000);
  await sees(/Stopped without input.*The present state is unknown/s);
  expect(await greenCount(page)).toBe(0);
  await page.mouse.move(5, 5);
  await sees(/Live.*Nothing needs attention/s);
});

it("gives up a write that gets no response", async () => {
  const { page, show, button, ask } = await createFixture();
  await ask("PUT", "/queues/mail", {});
  await page.clock.install();
  await show("queues/mail");
  await page.route("**/pause", () => undefined);
  await Promise.all([page.waitForRequest("**/pause"), button("Pause queue").click()]);
  await page.clock.fastForward(20_000);
  await page.getByRole("dialog").getByText("did not respond within 20 s. The change may or may not").waitFor();
});
