/** Tests that each limit is declared once. */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { limits } from "../../../src/support/limits.ts";

test("no limit is declared in two files, where the later one would silently win", async () => {
  const folder = new URL("../../../src/support/limits/", import.meta.url);
  const names: string[] = [];
  for (const file of readdirSync(folder)) {
    if (file === "sizes.ts") continue;
    const module = (await import(new URL(file, folder).href)) as Readonly<Record<string, object>>;
    names.push(...Object.values(module).flatMap((part) => Object.keys(part)));
  }
  expect(names.toSorted()).toEqual(Object.keys(limits).toSorted());
});
