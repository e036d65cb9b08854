/** Viewing and editing keys. */
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import type { KeyPageJson } from "../../../src/client/json-types.ts";
import { createFixture, it, loaded, sidewaysPixels } from "./fixture.ts";

it("shows a conflict with both values, and saves over it only on request", async () => {
  const { synod, page, show, button, sees, requests } = await createFixture();
  const first = await synod.put("colour", "red");
  await show("keys/colour");
  await button("Edit").click();
  await page.getByRole("textbox").fill("mine");
  const second = await synod.put("colour", "theirs");
  // The view learns of the change, and the condition must still be the old one.
  await button("Refresh").click();
  await sees(`Mod revision${second.revision}`);
  await button("Save").click();
  await sees("412 · precondition-failed");
  const [mine, theirs] = [page.getByLabel("Your value"), page.locator(".other pre")];
  expect([await mine.inputValue(), await theirs.innerText()]).toEqual(["mine", "theirs"]);
  const [left, right] = [await mine.boundingBox(), await theirs.boundingBox()];
  expect(right?.x).toBeGreaterThan((left?.x ?? NaN) + (left?.width ?? NaN));
  expect((await synod.get("colour"))?.text()).toBe("theirs");
  await button("Save over it").click();
  await button("Edit").waitFor();
  const tags = requests.filter((one) => one.method() === "PUT").map((one) => one.headers()["if-match"]);
  expect(tags).toEqual([`"${first.revision}"`, `"${second.revision}"`]);
  expect((await synod.get("colour"))?.text()).toBe("mine");
});

it("neither creates over a key nor deletes a changed one", async () => {
  const { synod, page, show, button, sees, requests } = await createFixture();
  await synod.put("a", "old");
  await show("new-key/a");
  await button("Save").click();
  await sees("Stored now");
  // Neither the rest of a double click nor a second Enter saves over it.
  await button("Save over it").evaluate((one) => one.dispatchEvent(new MouseEvent("click", { detail: 2 })));
  await Promise.all([page.waitForResponse(/\/kv\/a$/), page.keyboard.press("Enter")]);
  const conditions = requests.filter((one) => one.method() === "PUT").map((one) => one.headers()["if-none-match"]);
  expect(conditions).toEqual(["*", "*"]);
  await show("keys/a");
  await button("Delete").click();
  await synod.put("a", "new");
  await button("Delete", page.getByRole("dialog")).click();
  await page.getByRole("dialog").getByText("precondition-failed").waitFor();
  expect((await synod.get("a"))?.text()).toBe("new");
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

it("sends no write for a key that a URL would drop", async () => {
  const { page, show, button, ask, requests } = await createFixture();
  // oxlint-disable-next-line unicorn/no-thenable -- the name of a transaction's branch
  await ask("POST", "/txn", { then: [{ put: { key: ".", value: "" } }, { put: { key: "..", value: "" } }] });
  for (const key of [".", ".."]) {
    await show(`keys/${key}`);
    await button("Delete").click();
    await button("Delete", page.getByRole("dialog")).click();
    await page.getByRole("dialog").getByText("A URL cannot contain the name").waitFor();
  }
  expect(requests.filter((one) => one.method() === "DELETE")).toEqual([]);
});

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

it("keeps every byte of binary keys, binary values and line ends, and the lease", async () => {
  const { synod, page, show, button, rows, ask } = await createFixture();
  const { id: lease } = await synod.lease({ ttl: 600 });
  const cases = [
    [Uint8Array.of(0xff, 0x25), Uint8Array.of(0xff, 0xfe, 0), "Value in hex", "ff fe 00"],
    ["mixed", "a\r\nb\n", "Value in hex", "61 0d 0a 62 0a"],
    ["windows", "\ufeffa\r\nb", "Value", "\ufeffa\nb"],
  ] as const;
  for (const [key, value] of cases) await synod.put(key, value, { lease });
  const before = (await ask<KeyPageJson>("GET", "/kv")).keys;
  for (const [key, , label, text] of cases) {
    await show("keys");
    await rows.getByRole("link", { name: typeof key === "string" ? key : "%FF%25" }).click();
    if (label !== "Value") expect(await page.locator("pre").innerText()).toBe(text);
    await button("Edit").click();
    expect(await page.getByRole("textbox", { name: label, exact: true }).inputValue()).toBe(text);
    await button("Save").click();
    await button("Edit").waitFor();
  }
  const saved = before.map((entry) => ({ ...entry, version: 2, modRevision: expect.any(Number) as number }));
  expect((await ask<KeyPageJson>("GET", "/kv")).keys).toEqual(saved);
});

it("refuses incomplete hex, and loads and downloads a file", async () => {
  const { synod, page, show, button, sees } = await createFixture();
  await synod.put("a", Uint8Array.of(0xff));
  await show("keys/a");
  await button("Edit").click();
  await page.getByRole("textbox").fill("ff f");
  await button("Save").click();
  await sees("two hexadecimal digits");
  const load = async (buffer: Buffer): Promise<void> =>
    page.getByLabel("Load a file").setInputFiles({ name: "a.bin", mimeType: "application/octet-stream", buffer });
  await load(Buffer.alloc(1536 * 1024 + 1));
  await sees('The file "a.bin" is larger than the 1.5 MiB');
  const buffer = Buffer.alloc(1536 * 1024, 0xfe);
  await load(buffer);
  await sees("The value has 1.5 MiB");
  await button("Save").click();
  await sees("The first 64 KiB of 1.5 MiB");
  const [download] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
  expect(readFileSync(await download.path()).equals(buffer)).toBe(true);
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

it("shows the history with differences, also after a compaction, and restores a version", async () => {
  const { synod, page, show, rows, confirm, ask } = await createFixture();
  await synod.put("a", "compacted");
  await synod.put("b", "");
  const { revision } = await synod.put("a", "same\nold");
  await synod.put("a", "same\nnew");
  await synod.delete("a");
  await ask("POST", "/compaction", { revision });
  await show("keys/a");
  const values = async (): Promise<string[]> => rows.locator(".wide").allInnerTexts();
  expect(await values()).toEqual(["deleted", "same new", "same old", "compacted"]);
  expect(await rows.locator("time").count()).toBe(3);
  await rows.getByRole("link", { name: String(revision + 1) }).click();
  await loaded(page);
  expect(await page.locator("pre").first().textContent()).toBe("  same\n- old\n+ new\n");
  await confirm("Restore", rows.nth(2));
  await expect.poll(values).toEqual(["same old", "deleted", "same new", "same old", "compacted"]);
  expect((await synod.get("a"))?.text()).toBe("same\nold");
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

it("shows markup in keys, values, jobs, owners and checks as text", async () => {
  const { synod, page, show, sees, ask } = await createFixture();
  const markup = "<img src=x><b>bold</b>";
  await synod.put(markup, markup);
  await synod.decide(markup, markup);
  await ask("POST", "/locks/a", { ttl: 600, owner: markup });
  const { id } = await ask<{ id: string }>("POST", "/queues/q/jobs", { data: markup, key: markup });
  await ask("PUT", "/services/s/i", {
    address: "192.0.2.1",
    port: 1,
    tags: [markup],
    checks: [{ kind: "plain", output: markup }],
  });
  const name = encodeURIComponent(markup);
  for (const view of [
    "keys?show=flat",
    `keys/${name}`,
    `decisions/${name}`,
    "locks",
    "queues/q",
    `jobs/${id}`,
    "services/s",
  ]) {
    await show(view);
    await sees(markup);
    expect(await page.locator("main :is(img, b)").count()).toBe(0);
  }
});
