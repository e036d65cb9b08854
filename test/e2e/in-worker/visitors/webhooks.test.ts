/** Runs the Worker for webhooks, as the guide to jobs prints it. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Synod } from "../../../../src/client/index.ts";
import { blocksOf } from "../../support/manual-page.ts";
import { clientOf } from "./scenes.ts";
import { startSite, type Site } from "./site.ts";

/** The test reads and changes Synod's data through this Worker, which otherwise is the page's. */
const entry = `
  import { under } from "synod/worker";
  import app from "./page.ts";
  export { Jobs } from "./page.ts";
  export default { fetch: (...args) => under("/synod", ...args) ?? app.fetch(...args) };`;

const project = mkdtempSync(join(tmpdir(), "synod-webhooks-"));
let site: Site;
let synod: Synod;

beforeAll(async () => {
  const page = blocksOf("docs/guides/jobs.md").find(({ text }) => text.includes('"/webhook"'));
  writeFileSync(join(project, "page.ts"), page?.text ?? "");
  writeFileSync(join(project, "index.ts"), entry);
  site = await startSite(join(project, "index.ts"), "embedded");
  synod = clientOf(site);
  await synod.queue("payments").update({ backoff: { delay: 1, factor: 1 }, attempts: 100 });
});

afterAll(async () => {
  synod.close();
  await site.stop();
  rmSync(project, { recursive: true, force: true });
});

/** Each test has an event and an account of its own. */
const paymentOf = (id: string) => ({ id, account: id, cents: 500 });

const deliver = async (id: string): Promise<number> =>
  (await fetch(`${site.url}/webhook`, { method: "POST", body: JSON.stringify(paymentOf(id)) })).status;

async function balanceWhenIdle(account: string): Promise<string | undefined> {
  await expect.poll(async () => (await synod.queue("payments").get()).jobs).toMatchObject({ waiting: 0, running: 0 });
  return (await synod.get(`balances/${account}`))?.text();
}

it("credits 50 duplicates once", async () => {
  const statuses = await Promise.all(Array.from({ length: 50 }, async () => deliver("crowd")));
  expect(new Set(statuses)).toEqual(new Set([202]));
  expect(await balanceWhenIdle("crowd")).toBe("500");
});

it("credits once although the work fails at first", async () => {
  await synod.put("balances/failing", "no number");
  expect(await deliver("failing")).toBe(202);
  const { id } = await synod.enqueue("payments", paymentOf("failing"), { key: "failing" });
  await expect.poll(async () => (await synod.job(id)).errors?.length).toBeGreaterThan(0);

  await synod.delete("balances/failing");
  expect(await balanceWhenIdle("failing")).toBe("500");
});

it("credits once although the sender disconnects, and delivers again", async () => {
  for (const ms of [0, 5, 10, 20, 40]) {
    const { leave } = await site.request("/webhook", JSON.stringify(paymentOf(`left-${ms}`)));
    await pause(ms);
    leave();
    expect(await deliver(`left-${ms}`)).toBe(202);
    expect(await balanceWhenIdle(`left-${ms}`)).toBe("500");
  }
});

it("credits once although a second job has the same event", async () => {
  expect(await deliver("late")).toBe(202);
  await synod.enqueue("payments", paymentOf("late"));
  expect(await balanceWhenIdle("late")).toBe("500");
});
