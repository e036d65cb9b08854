/** Creating, editing, restoring and deleting keys. */
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import type { KeyPageJson } from "../../../src/client/json-types.ts";
import { createFixture, it, loaded } from "./fixture.ts";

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
