/** The console while regions of a real cluster are cut off and killed. */
import type { Locator, Response } from "playwright-core";
import { expect } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { createFixture, it, loaded, undoAfterTest, violationsOf } from "./fixture.ts";

it("shows the leader and failing regions, and repeats a refused save under its key", { timeout: 600_000 }, async () => {
  const cluster = await startCluster({ regions: ["wnam", "enam", "weur"] });
  undoAfterTest(cluster.stop);
  const [wnam, enam] = cluster.regions;
  const { namespace, page, show, button, sees, requests, ask } = await createFixture({}, enam?.url);
  const synod = new Synod(wnam?.url ?? "", { namespace, timeout: 120 });
  undoAfterTest(async () => synod.close());
  const card = (region: string) => page.locator(".region", { has: page.getByRole("heading", { name: region }) });
  await synod.put("colour", "red");
  await synod.decide("lunch", "pizza");
  const job = await synod.enqueue("mail", "for ada", { delay: 3_600 });
  await synod.limit("login/ada", { limit: 5, per: 86_400 });
  await synod.workflow("order").put({ review: { event: "approved" } });
  const run = await synod.workflow("order").start({});
  await synod.schedule("nightly").put({ every: 86_400, job: { queue: "mail", data: 1 } });
  const service = { address: "192.0.2.1", port: 80, ttl: 3_600 };
  for (const [method, path, body] of [
    ["PUT", "/services/web/web-1", service],
    ["POST", "/leases", { id: "7", ttl: 3_600 }],
    ["POST", "/locks/deploy", { owner: "ci-1", ttl: 3_600 }],
    ["POST", "/elections/primary", { value: "host-1", ttl: 3_600 }],
    ["POST", "/tokens", { name: "reader", rules: [{ ns: namespace, on: "keys", may: ["read"] }] }],
  ] as const)
    await ask(method, path, body);
  await show("");
  await sees("All 3 regions work");
  /** A leader rests after a pause, and a region that lags catches up even in a short pause between writes. */
  const writeUntil = async (shown: Locator): Promise<void> =>
    expect.poll(async () => synod.put("other", "").then(async () => shown.count()), { interval: 1 }).toBe(1);
  await writeUntil(card("wnam").getByText("Leader"));

  // weur then gets the log only from enam, and late.
  cluster.link("wnam", "weur", { cut: true });
  cluster.link("weur", "wnam", { cut: true });
  await writeUntil(card("weur").getByText(/^\d+ slots? behind$/));
  await cluster.kill("weur");
  cluster.heal();
  await card("weur").getByText("Unreachable", { exact: true }).waitFor();
  await sees(/The region weur does not answer.*Writes go on with \w+ and \w+\..*2 of 3/s);
  expect(await violationsOf(page)).toEqual([]);

  await show("keys/colour");
  await button("Edit").click();
  await page.getByRole("textbox").fill("blue");
  await cluster.kill("wnam");
  const save = async (label: string): Promise<Response> => {
    const sent = page.waitForResponse((one) => one.request().method() === "PUT");
    return (await Promise.all([sent, button(label, page.locator("form")).click()]))[0];
  };
  const { outcome } = (await (await save("Save")).json()) as { outcome: string };
  expect(outcome).toMatch(/^(unknown|not-applied)$/);
  await sees(`outcome: ${outcome}`);
  expect(await page.locator(".other pre").innerText()).toBe("red");
  await sees("Version1");

  const overview = await page.context().newPage();
  await overview.goto(page.url().replace(/#.*/, ""));
  await overview.locator("main").getByText("No majority: 1 of 3 regions can vote").waitFor();
  expect(await overview.locator(".lead").count()).toBe(0);
  const item = overview.locator(".attention li").first();
  await item.filter({ hasText: /No majority.*bring back wnam, weur.*synod status/s }).waitFor();
  const views = {
    ...{ keys: "colour", "keys/colour": "Version1", leases: "1 h", "leases/7": "1 h", locks: "ci-1" },
    ...{ "locks/deploy": "ci-1", elections: "host-1", "elections/primary": "host-1", services: "web" },
    ...{ "services/web": "web-1", queues: "mail", "queues/mail": "for ada", workflows: "order" },
    ...{ "workflows/order": run.id, [`runs/${run.id}`]: "review", schedules: "nightly" },
    ...{ "schedules/nightly": "every 1 d", tokens: "reader", "tokens/reader": "Created by" },
    ...{ [`jobs/${job.id}`]: "for ada", limits: "login/ada" },
  };
  for (const [view, text] of Object.entries(views)) {
    await overview.goto(page.url().replace(/#.*/, `#/${view}`));
    await loaded(overview);
    const main = overview.locator("main:not(:has(.problem))", { hasText: text });
    await main.filter({ hasText: /This is the local state of enam.*(last confirmed at|age is unknown)/ }).waitFor();
  }
  // A page that is opened during the outage finds out by itself.
  await overview.goto(page.url().replace(/#.*/, "#/locks/deploy"));
  await overview.reload();
  await overview.getByRole("button", { name: "Remove", disabled: true }).waitFor();

  // The page of a decision has no read that could fall back to the local state, and finds the outage's end otherwise.
  const decision = await page.context().newPage();
  await decision.goto(page.url().replace(/#.*/, ""));
  await decision.locator(".local").waitFor();
  await decision.goto(page.url().replace(/#.*/, "#/decisions/lunch"));
  await loaded(decision);
  expect(await decision.locator(".local").count()).toBe(1);

  await Promise.all([cluster.restart("wnam"), cluster.restart("weur")]);
  await synod.put("wake", "");
  // The gateway may not have reached the restarted regions yet.
  await expect.poll(async () => (await save("Retry")).ok()).toBe(true);
  await sees(/Version2.*blue/s);
  await overview.getByRole("button", { name: "Remove", disabled: false }).waitFor();
  expect(await overview.locator(".local").count()).toBe(0);
  await decision.locator("main:not(:has(.local))", { hasText: "pizza" }).waitFor();
  const keys = requests.filter((one) => one.method() === "PUT").map((one) => one.headers()["idempotency-key"]);
  expect([...new Set(keys)]).toEqual([expect.stringMatching(/^\w{20,}$/)]);
  expect(await ask("GET", "/kv?prefix=colour")).toMatchObject({ keys: [{ value: "blue", version: 2 }] });
});
