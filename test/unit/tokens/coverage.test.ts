/** Rules and needs, without a gateway. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { covers, firstRuleBeyond, rulesFor } from "../../../src/tokens/coverage.ts";
import { leasesOfToken } from "../../../src/tokens/lease-owners.ts";
import * as needs from "../../../src/tokens/needs.ts";
import { faultOfRule, type Rule } from "../../../src/tokens/rules.ts";
import { leaseId, type ByteString } from "../../../src/support/brand.ts";

const { either, jsonOfNeed, onAll, onlyRoot, onName, onPrefix, onSpan, ownLease, somewhere, textOfNeed } = needs;
const holding = (...rules: readonly Rule[]) => ({ root: false, number: 1, rules });
const keys = (more: Partial<Rule> = {}): Rule => ({ ns: "n", on: "keys", may: ["read"], ...more });
const span = (from: string, until: string | null) => onSpan("keys:read", { from, until } as needs.Span);

it("[Z1] a range is covered exactly if each of its names is", async () => {
  const letters = ["\0", "\x01", "\x02"];
  const longer = (names: readonly string[], by: readonly string[]) =>
    names.flatMap((name) => by.map((one) => name + one));
  const short = [...letters, ...longer(letters, letters)];
  // Each gap between the bounds of rules and ranges has one of these names.
  const all = ["", "\x03", ...short, ...longer(short, [...letters, "\x03", "\0\0"])];
  const name = fc.constantFrom(...short);
  const rule = fc.record({ text: name, isPrefix: fc.boolean(), ns: fc.constantFrom("n", "n", "*", "m") });
  const property = fc.property(fc.array(rule, { maxLength: 8 }), name, fc.option(name), (given, from, until) => {
    fc.pre(until === null || from < until);
    const rules = given.map(({ text, isPrefix, ns }) => keys(isPrefix ? { ns, prefix: text } : { ns, name: text }));
    const isAllowed = (one: string) =>
      given.some(({ text, isPrefix, ns }) => ns !== "m" && (isPrefix ? one.startsWith(text) : one === text));
    const expected = all.filter((one) => one >= from && (until === null || one < until)).every(isAllowed);
    expect(covers(holding(...rules), "n", span(from, until))).toBe(expected);
  });
  await fc.assert(property, { numRuns: 2000, seed: 1 });
});

it("[Z1] adjacent rules cover a range together, and are all named", () => {
  const [a, b, c] = [keys({ prefix: "a" }), keys({ prefix: "b" }), keys({ prefix: "c" })] as const;
  expect(rulesFor(holding(c, b, a), "n", span("a5", "c"))).toEqual([a, b]);
  expect(rulesFor(holding(c, a), "n", span("a5", "c5"))).toBeNull();
  expect([span("b", "b"), span("b", "a")].map((one) => covers(holding(a), "n", one))).toEqual([false, false]);
});

it.each([
  ["*", "n", true],
  ["team-*", "team-a", true],
  ["team-*", "team", false],
  ["team", "team-a", false],
  ["*", "_system", false],
])("[Z1] a rule for %s applies to %s: %s", (ns, namespace, expected) => {
  for (const need of [onAll("keys:read"), somewhere("keys:read")])
    expect(covers(holding(keys({ ns })), namespace, need)).toBe(expected);
});

it("[Z1] no verb includes another, except that proposing includes reading the decision", () => {
  const holder = holding(
    keys({ may: ["write"] }),
    keys({ on: "decisions", may: ["write"], prefix: "ü" }),
    keys({ on: "store", may: ["write"] }),
  );
  const allowed = [
    onName("decisions:read", "über"),
    either(onlyRoot, onAll("keys:write")),
    ownLease(leaseId(leasesOfToken(1)[0])),
  ];
  const refused = [
    onName("keys:read", "a"),
    somewhere("locks:write"),
    onAll("operator:backup"),
    onName("decisions:read", "u"),
    onlyRoot,
    ownLease(leaseId("7")),
  ];
  expect(allowed.filter((need) => !covers(holder, "n", need))).toEqual([]);
  expect(refused.filter((need) => covers(holder, "n", need))).toEqual([]);
  expect(covers({ ...holder, number: 0 }, "n", ownLease(leaseId("7")))).toBe(false);
  expect(covers({ root: true, number: 0, rules: [] }, "_system", onlyRoot)).toBe(true);
});

it.each<readonly [Partial<Rule>, boolean]>([
  [{ ns: "team-a", prefix: "a/b" }, true],
  [{ ns: "team-x*", name: "a/" }, true],
  [{ ns: "own", may: ["write"] }, true],
  [{ ns: "team-new", prefix: "a/" }, false],
  [{ ns: "team*", prefix: "a/" }, false],
  [{ ns: "own*", may: ["write"] }, false],
  [{ ns: "team-a", prefix: "a" }, false],
  [{ ns: "team-a", prefix: "a/", may: ["read", "write"] }, false],
  [{ ns: "team-a", prefix: "a/", on: "locks" }, false],
])("%j lies inside the holder's rules: %s", (given, isInside) => {
  const holder = holding(keys({ ns: "team-*", prefix: "a/" }), keys({ ns: "own", may: ["write"] }));
  expect(firstRuleBeyond(holder, [keys(given)], (ns) => ns === "team-a")).toEqual(isInside ? null : keys(given));
});

it.each<readonly [Partial<Rule>, string | null]>([
  [{ ns: "team-*", prefix: "a" }, null],
  [{ ns: "*", on: "store" }, null],
  [{ ns: "_system" }, "ns must be"],
  [{ ns: "a*b" }, "ns must be"],
  [{ ns: "" }, "ns must be"],
  [{ may: [] }, "at least one verb"],
  [{ may: ["read", "work"] }, "not work"],
  [{ name: "a", prefix: "a" }, "not both"],
  [{ on: "store", name: "a" }, "has no name"],
  [{ prefix: "" }, "must not be empty"],
  [{ name: "\ud800" }, "valid Unicode"],
])("the rule %j has the fault %s", (given, fault) => {
  expect(faultOfRule(keys(given))).toEqual(fault === null ? null : expect.stringContaining(fault));
});

it.each([
  [onName("keys:read", "ü"), 'keys:read on "ü" in the namespace n'],
  [onSpan("keys:read", needs.spanOfKey("a\xff" as ByteString)), 'keys:read on "a%ff" in the namespace n'],
  [onPrefix("jobs:add", "a"), 'jobs:add on the prefix "a" in the namespace n'],
  [onAll("locks:read"), "locks:read on all names in the namespace n"],
  [somewhere("keys:write"), "keys:write on at least one name in the namespace n"],
  [span("a", "c"), 'keys:read on the range from "a" to "c" in the namespace n'],
  [span("a", null), 'keys:read on the range from "a" to the end in the namespace n'],
  [onAll("store:read"), "store:read in the namespace n"],
  [ownLease(leaseId("7")), "the ownership of the lease 7 in the namespace n"],
  [onlyRoot, "the permissions of the root token"],
])("a refusal describes need %#", (need, text) => {
  expect(textOfNeed(jsonOfNeed("n", need))).toBe(text);
});
