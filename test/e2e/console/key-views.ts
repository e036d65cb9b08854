/** The list of keys, and the page of a key. */
import { expect } from "vitest";
import type { KeyPageJson } from "../../../src/client/json-types.ts";
import { createFixture, it, sidewaysPixels } from "./fixture.ts";

it("lists keys with and without a leading slash, each once", async () => {
  const { synod, page, show, rows } = await createFixture();
  for (const key of ["foo", "/foo", "foo//bar"]) await synod.put(key, "");
  const names = async (): Promise<string[]> => rows.locator("th").allInnerTexts();
  await show("keys?show=flat");
  expect(await names()).toEqual(["/foo", "foo", "foo//bar"]);
  await show("keys");
  expect(await names()).toEqual(["/", "foo/", "foo"]);
  for (const [folder, inside] of [
    ["foo/", "foo//"],
    ["foo//", "foo//bar"],
  ] as const) {
    await rows.getByRole("link", { name: folder, exact: true }).click();
    await expect.poll(names).toEqual([inside]);
  }
  await page.getByLabel("Breadcrumb").getByRole("link", { name: "Keys" }).click();
  await rows.getByRole("link", { name: "/", exact: true }).click();
  await expect.poll(names).toEqual(["/foo"]);
});

it("shows the end of a long key on a phone, and copies all of it", async () => {
  const viewport = { width: 360, height: 740 };
  const { synod, page, show, button, rows } = await createFixture({
    viewport,
    permissions: ["clipboard-read", "clipboard-write"],
  });
  const key = `${"x".repeat(193)}the-end`;
  await synod.put(key, "");
  const endIsVisible = (element: Element): boolean => {
    const range = document.createRange();
    range.setStart(element.firstChild as Text, 199);
    range.setEnd(element.firstChild as Text, 200);
    const { x, y, width, height } = range.getBoundingClientRect();
    return document.elementFromPoint(x + width / 2, y + height / 2) === element;
  };
  await show("keys");
  expect(await rows.locator("bdi").evaluate(endIsVisible)).toBe(true);
  await rows.getByRole("link").click();
  await button("Copy key").click();
  expect(await page.locator("h1 bdi").evaluate(endIsVisible)).toBe(true);
  expect(await sidewaysPixels(page)).toBe(0);
  await expect.poll(async () => page.evaluate(async () => navigator.clipboard.readText())).toBe(key);
});

it("shows the revisions and the version of the API", async () => {
  const { synod, show, page, rows, ask } = await createFixture();
  for (const key of ["b", "b", "a", "b", "a"]) await synod.put(key, "four");
  const [entry] = (await ask<KeyPageJson>("GET", "/kv")).keys;
  expect(entry).toMatchObject({ version: 2, createRevision: 4, modRevision: 6 });
  await show("keys/a");
  expect(await page.locator(".facts > div").allTextContents()).toEqual([
    "Version2",
    "Create revision4",
    "Mod revision6",
    "Leasenone",
  ]);
  await show("keys");
  expect(await rows.first().locator(".number").allInnerTexts()).toEqual(["4 B", "2", "6"]);
});

it("creates, reloads, edits and deletes keys with special characters", async () => {
  const { page, show, button, confirm, sees, ask } = await createFixture();
  const stored = async () => (await ask<KeyPageJson>("GET", "/kv")).keys.map(({ key, value }) => [key, value]);
  for (const key of ["a@b:c", "#x", "50%", "a b", "a%2Fb", "é", "a,b?c=d&e+/../f"]) {
    await show("new-key");
    await page.getByLabel("Key", { exact: true }).fill(key);
    await button("Save").click();
    await button("Edit").waitFor();
    await page.reload();
    await button("Edit").click();
    expect(await page.locator("h1").innerText()).toBe(key);
    await page.getByRole("textbox").fill("2");
    await button("Save").click();
    await button("Edit").waitFor();
    expect(await stored()).toEqual([[key, "2"]]);
    await confirm("Delete");
    await sees("This key does not exist");
    expect(await stored()).toEqual([]);
  }
});

it("loads older changes, and says that a restored key will not expire", async () => {
  const { synod, page, show, sees, rows, button } = await createFixture();
  await Promise.all(Array.from({ length: 50 }, async (_, at) => synod.put("a", String(at), { ttl: 600 })));
  await show("keys/a");
  expect([await rows.count(), await button("Load older changes").count()]).toEqual([50, 0]);
  await button("Restore").first().click();
  expect(await page.getByRole("dialog").innerText()).not.toContain("permanent");
  await page.keyboard.press("Escape");

  await synod.put("a", "last", { ttl: 1 });
  await expect.poll(async () => synod.get("a")).toBeNull();
  await button("Refresh").click();
  await sees("This key does not exist");
  await button("Load older changes").click();
  await expect.poll(async () => rows.count()).toBe(52);
  expect(await button("Load older changes").count()).toBe(0);
  await button("Restore").first().click();
  await page.getByRole("dialog").getByText("The key will be permanent").waitFor();
});
