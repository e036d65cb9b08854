/** The helpers that the command, the gateway and the console share. */
import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { isLoopback } from "../../../src/support/names/loopback.ts";
import { isNamespace, namespacePattern } from "../../../src/support/names/namespace.ts";
import { shellWord } from "../../../src/support/text/shell.ts";

it("knows loopback in each spelling, and nothing that only resembles it", () => {
  const local = ["localhost", "127.0.0.1", "127.8.9.1", "::1", "[::1]", "0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"];
  const other = ["", "0.0.0.0", "::", "128.0.0.1", "127.0.0.1.example", "localhost.example", "::ffff:10.0.0.1", "::11"];
  expect([...local, ...other].filter((host) => isLoopback(host))).toEqual(local);
});

it("a form's pattern takes the same namespaces as the gateway", () => {
  const valid = ["a", "0", "shop-2", "a".repeat(63)];
  const names = [...valid, "", "-a", "a-", "A", "a_b", "a\n", "a".repeat(64)];
  expect(names.filter((name) => isNamespace(name))).toEqual(valid);
  // A browser compiles the attribute with the flag v.
  expect(names.filter((name) => new RegExp(`^(?:${namespacePattern})$`, "v").test(name))).toEqual(valid);
});

it.each(["a", "", "it's", "a b", "$HOME", "*", "~", "a;b", "http://a/b?c&d"])(
  "a shell reads %j as one word",
  (text) => {
    expect(execFileSync("sh", ["-c", `printf '[%s]' ${shellWord(text)}`], { encoding: "utf8" })).toBe(`[${text}]`);
  },
);
