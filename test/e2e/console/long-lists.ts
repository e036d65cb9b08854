/** Lists of several pages: what comes first, what each label covers, and the user's place. */
import { expect } from "vitest";
import { addDead } from "./dead-jobs.ts";
import { announcements, createFixture, it, loaded, setHidden, type Fixture } from "./fixture.ts";

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const padded = (at: number): string => String(at).padStart(4, "0");

const countOf =
  ({ page }: Fixture) =>
  async (): Promise<string> =>
    page.locator("h2 .count").innerText();

/** Opens a view in a page whose timers run only when the test lets time pass, until `isReady` holds. */
async function showWithoutTime({ page, url, namespace }: Fixture, view: string, isReady: () => boolean): Promise<void> {
  await page.clock.install({ time: Date.now() - 3_600_000 });
  await page.clock.pauseAt(Date.now());
  await page.goto(`${url}/ns/${namespace}/#/${view}`);
  await expect.poll(async () => page.clock.runFor(20).then(isReady)).toBe(true);
}

/** Lets time pass in the page, and waits until the test has seen the requests that the page has sent meanwhile. */
async function pass({ page }: Fixture, ms: number): Promise<void> {
  await page.clock.runFor(ms);
  await page.evaluate(async () => (await fetch("/livez")).status);
}

/** @param statuses the status of each instance that does not pass, by its number. */
async function register(
  { ask }: Fixture,
  service: string,
  count: number,
  statuses: Readonly<Record<number, string>>,
): Promise<void> {
  const all = numbers(count).map((at) => ({
    ...{ service, instance: `${service}-${padded(at)}`, address: "127.0.0.1", port: 80, ttl: 86_400 },
    checks: [{ kind: "plain", status: statuses[at] ?? "passing", output: at in statuses ? "disk full" : "" }],
  }));
  for (let at = 0; at < count; at += 500) await ask("POST", "/services", { register: all.slice(at, at + 500) });
}

it("leads to the sick ones of 1,900 instances, counts all, and reads an unchanged service only once", async () => {
  const fixture = await createFixture();
  const { page, show, rows, button, ask, requests } = fixture;
  await register(fixture, "web", 1_900, { 134: "warning", 1_734: "critical" });
  await ask("PUT", "/services/web/web-0007/maintenance", { reason: "upgrade" });
  await show("");
  await page.getByRole("link", { name: "Unhealthy service: web" }).click();
  const firstRows = async (): Promise<string[]> =>
    (await rows.locator("th .stack > .code").allInnerTexts()).slice(0, 4);
  await expect.poll(firstRows).toEqual(["web-1734", "web-0134", "web-0007", "web-0000"]);
  expect(await rows.first().innerText()).toContain("disk full");
  const counts = async (): Promise<string[]> => page.locator(".tiles dd").allInnerTexts();
  expect(await counts()).toEqual(["1,900", "1", "1", "1", "1,897"]);
  expect([await countOf(fixture)(), await rows.count()]).toEqual(["1,900", 100]);

  await Promise.all([page.waitForResponse(/limit=1$/), button("Refresh").click()]);
  await button("Next").click();
  await expect.poll(firstRows).toContain("web-0098");
  expect(requests.filter((one) => one.url().includes("limit=1000"))).toHaveLength(2);

  await page.reload();
  await expect.poll(firstRows).toContain("web-0098");
  await ask("PUT", "/services/web/web-1899/checks/service:web-1899", { status: "critical" });
  await button("Refresh").click();
  await expect.poll(counts).toEqual(["1,900", "2", "1", "1", "1,896"]);
});

it("polls the list of services every 10 s", async () => {
  const fixture = await createFixture();
  const polls = (): number => fixture.requests.filter((one) => one.url().includes("/services?")).length;
  await showWithoutTime(fixture, "services", () => polls() > 0);
  await fixture.sees("No service has an instance");
  await pass(fixture, 7_000);
  expect(polls()).toBe(1);
  await pass(fixture, 3_500);
  await expect.poll(polls).toBe(2);
});

it("says what a search of dead jobs covers, and keeps the page and the filter", async () => {
  const fixture = await createFixture();
  const { page, show, rows, button, sees } = fixture;
  await addDead(fixture, "mail", 300, (at) => (Number(at) % 2 === 0 ? "no mailbox" : "try later"));
  await show("queues/mail");
  const [filter, count] = [page.getByRole("searchbox"), countOf(fixture)];
  const idOnFirstPage = await rows.first().getByRole("link").innerText();
  await button("Next").click();
  await filter.fill(idOnFirstPage);
  await expect.poll(count).toBe("0 found on this page, and 1 elsewhere by key or id");
  await filter.fill("mailbox");
  await expect.poll(count).toBe("50 found on this page");
  expect(await button("Delete all (unfiltered)").count()).toBe(1);
  await button("Retry all (unfiltered)").click();
  expect(await page.getByRole("dialog").innerText()).toContain(
    "(300 at present) again? The filter does not limit this",
  );
  await button("Back").click();

  const link = rows.first().getByRole("link");
  const id = await link.innerText();
  const expectSamePlace = async (): Promise<void> => {
    await sees("Page 2");
    await expect.poll(count).toBe("50 found on this page");
    expect([await filter.inputValue(), await link.innerText()]).toEqual(["mailbox", id]);
  };
  await link.click();
  await page.getByRole("heading", { name: id }).waitFor();
  await page.goBack();
  await expectSamePlace();
  await page.reload();
  await expectSamePlace();

  // Another order inherits the filter, and has a place of its own.
  await page.getByRole("link", { name: "Newest first" }).click();
  await sees("Page 1");
  expect(await filter.inputValue()).toBe("mailbox");
  await filter.fill("later");
  await page.goBack();
  await expectSamePlace();

  await show("queues");
  await rows.getByRole("link", { name: "mail" }).click();
  await sees("Page 1");
  expect(await filter.inputValue()).toBe("");
});

it("keeps the keyboard's focus on each button that changes the page, and the page of a lease's keys", async () => {
  const { page, show, button, sees, ask, rows } = await createFixture();
  await ask("POST", "/leases", { id: "7", ttl: 7_200 });
  await ask("POST", "/batch", {
    operations: numbers(501).map((at) => ({ put: { key: padded(at), value: "", lease: "7" } })),
  });
  await show("keys");
  for (const [name, first] of [
    ["Next", 200],
    ["Previous", 0],
    ["Next", 200],
    ["Next", 400],
    ["First", 0],
  ] as const) {
    await button(name).press("Enter");
    await expect.poll(async () => rows.first().locator("th").innerText()).toBe(padded(first));
    expect(await page.locator(":focus").allInnerTexts()).toEqual([name]);
  }

  await show("leases/7");
  await button("Next").click();
  await rows.getByRole("link", { name: "0500" }).click();
  await page.getByRole("heading", { name: "0500" }).waitFor();
  await page.goBack();
  await sees(/Keys 501.*0500.*Page 2/s);
});

it("begins a list again if its page has expired, and keeps the focus if only one page is left", async () => {
  const fixture = await createFixture();
  const { page, show, button, sees, ask, synod, rows } = fixture;
  await ask("POST", "/batch", { operations: numbers(201).map((at) => ({ put: { key: padded(at), value: "" } })) });
  await show("keys");
  await button("Next").click();
  await sees(/1 on this page.*Page 2/s);
  const announced = await announcements(fixture);

  await synod.put("0000", "changed");
  const { revision } = await synod.put("0000", "again");
  await ask("POST", "/compaction", { revision });
  // A return to the tab loads the page again. The rows that are shown stay.
  await setHidden(page, true);
  await setHidden(page, false);
  await sees(/revision-compacted.*0200.*Page 2/s);
  await rows.getByRole("link", { name: "0200" }).click();
  await page.getByRole("heading", { name: "0200" }).waitFor();
  await page.goBack();
  await sees(/Live as of.*200 on this page.*Page 1/s);
  await expect.poll(announced).toContain("Page 2 has expired");

  await button("Next").click();
  await rows.getByRole("link", { name: "0200" }).waitFor();
  await synod.delete("0200");
  await button("Previous").press("Enter");
  await expect.poll(countOf(fixture)).toBe("200");
  expect(await page.locator(":focus").allInnerTexts()).toEqual(["Previous"]);
});

it.for([
  ["locks", "owner"],
  ["elections", "value"],
] as const)("does not call a later page of %s live, and gives it the time of the first page", async ([view, field]) => {
  const { page, show, button, sees, ask, rows } = await createFixture();
  const enter = async (at: number, who: string): Promise<{ token: number }> =>
    ask("POST", `/${view}/${padded(at)}`, { ttl: 600, [field]: who });
  const [{ token }] = await Promise.all([enter(200, "former"), ...numbers(200).map(async (at) => enter(at, "other"))]);
  await show(view);
  await button("Pause").click();
  const time = async (): Promise<string | null> => page.locator(".freshness time").getAttribute("datetime");
  const firstTime = await time();
  await button("Next").click();
  await button("Pause").click();

  await ask("DELETE", `/${view}/0200/${token}`);
  await enter(200, "present");
  await page.reload();
  await loaded(page);
  await sees(/Loaded as of.*Only the first page is live.*former.*Page 2/s);
  expect(await time()).toBe(firstTime);

  await button("First").click();
  await sees("Live as of");
  await button("Next").click();
  await rows.filter({ hasText: "present" }).waitFor();
});

it.for([
  ["keys", "Refresh"],
  ["locks", "Refresh"],
  ["elections", "r"],
] as const)("shows the present after a refresh of a later page of %s, by %s", async ([view, control]) => {
  const { page, show, button, sees, ask, synod, rows } = await createFixture();
  const add = async (name: string): Promise<string> => {
    if (view === "keys") return synod.put(name, "").then(() => `/kv/${name}`);
    const body = { ttl: 600, [view === "locks" ? "owner" : "value"]: "a" };
    return `/${view}/${name}/${(await ask<{ token: number }>("POST", `/${view}/${name}`, body)).token}`;
  };
  const paths = await Promise.all(numbers(202).map(padded).map(add));
  await show(view);
  await button("Next").click();
  await sees(/2 on this page.*Page 2/s);

  await ask("DELETE", paths[200] ?? "");
  await (control === "r" ? page.keyboard.press("r") : button(control).click());
  await sees(/200 on this page.*Page 1/s);
  await button("Next").click();
  await expect.poll(async () => rows.locator("th").allInnerTexts()).toEqual(["0201"]);
});

it("keeps a later page through a refresh if that page is live", async () => {
  const { show, button, sees, ask } = await createFixture();
  await Promise.all(numbers(102).map(async (at) => ask("PUT", `/queues/${padded(at)}`, {})));
  await show("queues");
  await button("Pause").click();
  await button("Next").click();
  await sees(/2 on this page.*Page 2/s);

  await ask("PUT", "/queues/0102", {});
  await button("Refresh").click();
  await sees(/3 on this page.*Page 2/s);
});

it("loads the history of a key that changes while it loads", async () => {
  const fixture = await createFixture();
  const { synod, page, sees, rows } = fixture;
  await synod.put("busy", "first");
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let reads = 0;
  await page.route(/\/watch\?/, async (route) => {
    reads += 1;
    await released;
    await route.continue();
  });
  await showWithoutTime(fixture, "keys/busy", () => reads > 0);

  await synod.put("busy", "second");
  await pass(fixture, 3_000);
  await sees("second");
  await pass(fixture, 500);
  expect(reads).toBe(1);

  release();
  await page.clock.resume();
  await expect.poll(async () => rows.locator(".wide").allInnerTexts()).toEqual(["second", "first"]);
  // The change has caused one more read, after the first.
  await expect.poll(() => reads).toBe(2);
});
