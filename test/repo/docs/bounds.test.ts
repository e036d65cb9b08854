/** The table of bounds is written by hand, so it can fall behind the code. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { bridgeLimits } from "../../../src/bridges/dns/limits.ts";
import { etcdLimits } from "../../../src/bridges/etcd/limits.ts";
import { watchLimits } from "../../../src/bridges/etcd/watch/limits.ts";
import { limits } from "../../../src/support/limits.ts";

const page = readFileSync(resolve(import.meta.dirname, "../../../docs/internals/rules/overload.md"), "utf8");
const subjects: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  ...limits,
  etcd: etcdLimits,
  etcdWatch: watchLimits,
  dns: bridgeLimits,
};
const units: Readonly<Record<string, number>> = { KiB: 1024, MiB: 1024 ** 2, s: 1000 };

it("[G68] each limit in the table of bounds exists, and has the stated value", () => {
  const stated = [...page.matchAll(/`(\w+)\.(\w+)` = (\d+(?:[,.]\d+)*)(?: (KiB|MiB|s)\b)?/g)];
  const wrong = stated.filter(([, subject = "", name = "", number = "", unit = ""]) => {
    return subjects[subject]?.[name] !== Number(number.replaceAll(",", "")) * (units[unit] ?? 1);
  });
  expect(stated.length).toBeGreaterThan(50);
  expect(
    wrong.map(([text]) => text),
    "correct these in docs/internals/rules/overload.md",
  ).toEqual([]);
});
