/** Links, filters, previews and the focus do what a user expects. */
import { exec } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import { addDead, failAll } from "./dead-jobs.ts";
import { createFixture, it } from "./fixture.ts";
import { doubleClick } from "./pointer.ts";

it("shows the revision of a link, also if the history has not loaded it, or the key did not exist", async () => {
  const { synod, page, show, sees } = await createFixture();
  await synod.put("other", "");
  await synod.put("a", "the first");
  const first = (await synod.get("a"))?.revision ?? 0;
  for (let at = 0; at < 60; at += 1) await synod.put("a", `value ${at}`);
  await show(`keys/a?at=${first}`);
  await page
    .locator(".panel", { hasText: `Revision ${first}` })
    .getByText("the first")
    .waitFor();
  await show(`keys/a?at=${first - 1}`);
  await sees("The key did not exist at this revision");
});

it("opens a version that a trimmed history still lists", async () => {
  const { synod, page, show, ask, rows } = await createFixture();
  for (const key of ["a", "b", "c"]) await synod.put(key, "the old one");
  await ask("POST", "/compaction", { revision: (await synod.get("c"))?.revision });
  await synod.put("a", "new");
  await show("keys/a");
  await rows.last().getByRole("link").click();
  await page.locator("pre", { hasText: "the old one" }).waitFor();
});

it("filters all instances of a service, from any page", async () => {
  const { page, show, button, sees, rows, ask } = await createFixture();
  const register = Array.from({ length: 250 }, (_, at) => ({
    ...{ service: "web", instance: `web-${1000 + at}`, address: "127.0.0.1", port: 80, ttl: 3_600 },
  }));
  for (const at of [0, 125]) await ask("POST", "/services", { register: register.slice(at, at + 125) });
  await show("services/web");
  await button("Next").click();
  await sees("Page 2");
  await page.getByRole("searchbox").fill("web-");
  await sees(/web-1000.*Page 1/s);
  await page.getByRole("searchbox").fill("web-124");
  await sees("Instances 10 of 250");
  expect(await rows.count()).toBe(10);
  await page.getByRole("searchbox").fill("nothing");
  await sees("No row matches");
});

it("shows an example of a binary body that works in a shell", async () => {
  const { page, show } = await createFixture();
  await show("api");
  await page.locator("tr", { hasText: "POST" }).getByRole("link", { name: "/dns-query" }).click();
  const command = await page.locator("pre", { hasText: "curl" }).innerText();
  using folder = mkdtempDisposableSync(join(tmpdir(), "synod-example-"));
  const { stdout } = await promisify(exec)(`${command} -s -w '%{http_code}'`, { cwd: folder.path });
  expect(stdout).toBe("200");
});

it("opens one folder for a double click", async () => {
  const { synod, page, show, sees } = await createFixture();
  await synod.put("a/b/c", "");
  await show("keys");
  await doubleClick(page.getByRole("link", { name: "a/", exact: true }), 300, async () => sees("b/"));
  await page.evaluate(async () => new Promise((rendered) => requestAnimationFrame(rendered)));
  expect(new URL(page.url()).hash).toBe("#/keys?prefix=a%2F");
});

it("shows the double spaces of a decision, and finds deletions in a watch", async () => {
  const { synod, page, show, rows, sees } = await createFixture();
  await synod.decide("name", "a  b");
  await show("decisions");
  expect(await rows.locator("td .code").innerText()).toBe("a  b");
  await show("watch");
  await sees("Connected");
  await synod.put("a", "1");
  await synod.delete("a");
  await expect.poll(async () => rows.count()).toBe(2);
  await page.getByLabel("Filter changes").fill("deleted");
  await sees("Changes 1 of 2");
});

it("keeps the focus in the list after Retry, and tells the attempts of a retried job apart", async () => {
  const fixture = await createFixture();
  const { page, show, button, rows } = fixture;
  await addDead(fixture, "mail", 2, () => "declined");
  await show("queues/mail");
  const id = await rows.locator("th .code").first().innerText();
  await button("Retry").first().press("Enter");
  await page.locator(".panel:focus tbody tr").waitFor();
  await failAll(fixture, "mail", () => "declined again");
  await show(`jobs/${id}`);
  expect(await rows.locator("th").allInnerTexts()).toEqual(["Attempt 1", "Attempt 1, after a retry"]);
});

it("makes links as high as buttons on a touch screen", async () => {
  const fixture = await createFixture({ viewport: { width: 390, height: 800 }, hasTouch: true, isMobile: true });
  await addDead(fixture, "mail", 2, () => "declined");
  for (const view of ["", "queues", "queues/mail"]) {
    await fixture.show(view);
    const heights = await fixture.page
      .locator("main a:visible:not(p > a)")
      .evaluateAll((links) => links.map((link) => link.getBoundingClientRect().height));
    expect(Math.min(...heights), view).toBeGreaterThanOrEqual(44);
  }
});
