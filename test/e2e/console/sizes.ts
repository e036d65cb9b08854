/** Many keys, large values and long texts. */
import { expect } from "vitest";
import { createFixture, it, processorMs, sidewaysPixels, type Fixture } from "./fixture.ts";

const large = "x".repeat(512 * 1024);

async function receivedBytes({ requests }: Fixture): Promise<number> {
  const bodies = await Promise.all(requests.map(async (request) => (await request.response())?.body()));
  return bodies.reduce((sum, body) => sum + (body?.length ?? 0), 0);
}

it("shows the first of 50,000 keys at once, turns pages, and lets the server filter", async () => {
  const { page, show, rows, button, ask, requests, sees } = await createFixture();
  const keyAt = (at: number): string => `key-${String(at).padStart(5, "0")}`;
  for (let first = 0; first < 50_000; first += 125) {
    const puts = Array.from({ length: 125 }, (_, at) => ({ put: { key: keyAt(first + at), value: "" } }));
    // oxlint-disable-next-line unicorn/no-thenable -- the name of a transaction's branch
    await ask("POST", "/txn", { then: puts });
  }
  await show("no-such-view");
  expect(await processorMs(page, async () => show("keys"))).toBeLessThan(1_000);
  const lists = requests.filter((one) => !one.url().endsWith("/tokens/self"));
  expect(new Set(lists.map((one) => new URL(one.url()).search))).toEqual(
    new Set(["?separator=%2F&keysOnly=true&limit=200"]),
  );
  expect(await rows.count()).toBe(200);
  const firstKey = async (): Promise<string> => rows.first().locator("th").innerText();
  for (const [name, at] of [
    ["Next", 200],
    ["Next", 400],
    ["Previous", 200],
  ] as const) {
    await button(name).click();
    await expect.poll(firstKey).toBe(keyAt(at));
  }
  // A cursor keeps the revision of the first page.
  await sees(/Loaded.*Only the first page is live/s);
  await page.getByLabel("Prefix").fill("key-4999");
  await page.keyboard.press("Enter");
  await expect.poll(firstKey).toBe("key-49990");
  expect(await rows.count()).toBe(10);
  await sees("Live as of");
  expect(requests.at(-1)?.url()).toContain("prefix=key-4999&");
});

it("lists keys whose values exceed 16 MiB, without asking for the values", async () => {
  const fixture = await createFixture();
  for (let at = 0; at < 33; at += 1) await fixture.synod.put(`large-${at}`, large);
  await fixture.show("keys");
  expect(await fixture.rows.count()).toBe(33);
  expect(await receivedBytes(fixture)).toBeLessThan(50_000);
});

it("fetches a large value only when its key is opened, and not again while it is unchanged", async () => {
  const fixture = await createFixture();
  const { synod, page, show, rows, requests, sees, button } = fixture;
  for (const [key, value] of Object.entries({ a: "1", b: large, c: "3" })) await synod.put(key, value);
  await show("keys");
  expect(await rows.locator("td:nth-of-type(2)").allInnerTexts()).toEqual(["1 B", "512 KiB", "1 B"]);
  expect(await receivedBytes(fixture)).toBeLessThan(50_000);
  await rows.getByRole("link", { name: "b" }).click();
  await sees("of 512 KiB");
  await Promise.all([page.waitForResponse(/\/txn$/), button("Refresh").click()]);
  expect(requests.filter((one) => one.postData()?.includes('"keysOnly":false'))).toHaveLength(1);
});

it("shows the first 64 KiB of a large value, and typing stays smooth", async () => {
  const { synod, page, show, sees, button } = await createFixture();
  await synod.put("large", large);
  await show("keys/large");
  await sees("The first 64 KiB of 512 KiB");
  expect((await page.locator("pre").textContent())?.length).toBe(64 * 1024);
  expect(await button("Download").isVisible()).toBe(true);
  await page.locator(".namespace").click();
  const text = "a-namespace";
  expect((await processorMs(page, async () => page.keyboard.type(text))) / text.length).toBeLessThan(100);
  expect(await page.getByRole("textbox").inputValue()).toBe(text);
});

it("does not take the 10,000 listed keys of a lease for all of them", async () => {
  const { page, show, ask, sees, button } = await createFixture();
  await ask("POST", "/leases", { id: "7", ttl: 7_200 });
  for (let first = 0; first < 11_000; first += 1_000) {
    const puts = Array.from({ length: 1_000 }, (_, at) => ({ put: { key: `${first + at}`, value: "", lease: "7" } }));
    await ask("POST", "/batch", { operations: puts });
  }
  await show("leases/7");
  await sees("The first 10,000 keys 10,000");
  await button("Revoke").click();
  expect(await page.getByRole("dialog").innerText()).toContain("(at least 10,000 at present)");
});

it("has a row for each of 300 services that the heading counts", async () => {
  const { page, show, rows, ask } = await createFixture();
  const register = Array.from({ length: 300 }, (_, at) => ({
    service: `s${at}`,
    instance: `i${at}`,
    address: "192.0.2.1",
    port: 80,
    ttl: 3_600,
  }));
  await ask("POST", "/services", { register });
  await show("services");
  expect(await page.locator("h2 .count").innerText()).toBe("300");
  expect(await rows.filter({ visible: true }).count()).toBe(300);
  expect(await rows.last().locator(".number").allInnerTexts()).toEqual(["1", "0", "0", "0"]);
});

it("keeps 16 long outputs of checks apart on a phone", async () => {
  const { page, show, ask } = await createFixture({ viewport: { width: 360, height: 740 } });
  const checks = Array.from({ length: 16 }, (_, at) => ({ kind: "plain", id: `c${at}` }));
  await ask("PUT", "/services/web/web-1", { address: "192.0.2.1", port: 80, checks });
  for (const { id } of checks)
    await ask("PUT", `/services/web/web-1/checks/${id}`, { status: "critical", output: "E".repeat(4096) });
  await show("services/web");
  const boxes = await page
    .locator(".checks :is(.badge, .clipped)")
    .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON() as DOMRect));
  expect(boxes).toHaveLength(32);
  for (const [at, { top, right }] of boxes.entries()) {
    expect(top).toBeGreaterThanOrEqual(boxes[at - 1]?.bottom ?? 0);
    expect(right).toBeLessThanOrEqual(360);
  }
  expect(await sidewaysPixels(page)).toBe(0);
});
