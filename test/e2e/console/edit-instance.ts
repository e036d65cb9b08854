/** The dialog that changes an instance. */
import { expect } from "vitest";
import type { InstanceJson } from "../../../src/client/json-types.ts";
import { createFixture, it } from "./fixture.ts";
import { loseNext } from "./pointer.ts";

it("changes only the fields of an instance that the user has edited", async () => {
  const { ask, button, page, sees, show } = await createFixture();
  const path = "/services/web/web-1";
  const meta = { scheme: "https", load: "1", old: "x", "a=b": " c ", lines: "one\ntwo" };
  const checks = [{ kind: "plain", id: "ready", status: "passing" }];
  await ask("PUT", path, { address: "127.0.0.1", port: 80, tags: ["blue", "two\nlines"], meta, checks });
  await show("services/web");
  const submit = async (): Promise<void> => page.getByRole("dialog").getByRole("button", { name: "Change" }).click();

  await button("Change").click();
  await submit();
  await page.getByRole("alert").getByText("No field has changed").waitFor();
  await ask("PATCH", path, { meta: { load: "2" }, weights: { warning: 4 }, tags: ["green", "two\nlines"] });
  await page.getByLabel("Weight (0").fill("7");
  const pairs = page.getByLabel("Metadata");
  await pairs.fill((await pairs.inputValue()).replace("old=x", "note = a=1"));
  await submit();
  await sees("weight 7");
  const changed = await ask<InstanceJson>("GET", path);
  expect(changed).toMatchObject({ weights: { passing: 7, warning: 4 }, tags: ["green", "two\nlines"], checks });
  expect(changed.meta).toEqual({ ...meta, old: undefined, load: "2", note: "a=1" });

  await button("Change").click();
  await page.getByLabel("Tags, one").fill("red\n");
  await submit();
  await expect.poll(async () => (await ask<InstanceJson>("GET", path)).tags).toEqual(["red", "two\nlines"]);
});

it("restores the old weight that the user types again after a lost response", async () => {
  const fixture = await createFixture();
  const { ask, button, page, show } = fixture;
  await ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3_600 });
  await show("services/web");
  await button("Change").click();
  await page.getByLabel("Weight (0").fill("5");
  await loseNext(fixture, "response");
  await button("Change", page.getByRole("dialog")).click();
  await button("Retry").waitFor();
  await page.getByLabel("Weight (0").fill("1");
  await button("Retry").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect(await ask("GET", "/services/web/web-1")).toMatchObject({ weights: { passing: 1 } });
});
