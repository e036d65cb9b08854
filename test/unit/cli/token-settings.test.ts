/** How `synod token` reads rules, limits and the JWT of an exchange. */
import { expect, it } from "vitest";
import { jwtOf } from "../../../src/cli/tokens/jwt.ts";
import { changedClaims, readRule, readSeconds, ruleToText, settingsOf } from "../../../src/cli/tokens/settings.ts";

it.each([
  ["shop:keys:read,write:orders/*", { ns: "shop", on: "keys", prefix: "orders/", may: ["read", "write"] }],
  ["team-*:jobs:work:a:b", { ns: "team-*", on: "jobs", name: "a:b", may: ["work"] }],
  ["*:store:read", { ns: "*", on: "store", may: ["read"] }],
])("reads and prints the rule %s", (text, rule) => {
  expect([readRule(text), ruleToText(readRule(text))]).toEqual([rule, text]);
});

it.each([
  ["shop:keys", "a rule is NAMESPACE:KIND:VERBS"],
  ["shop:key:read", "must be one of keys, locks"],
  ["shop:keys:delete", "keys has the verbs read, write, not delete"],
  ["shop:keys:read:", "must not be empty"],
])("refuses the rule %s", (text, message) => {
  expect(() => readRule(text)).toThrow(message);
});

it.each([
  [{}, {}],
  [
    { expires: "90d", rate: "5", "max-bytes": "7" },
    { expires: 1000 + 90 * 86_400_000, rate: 5, maxBytes: 7 },
  ],
  [
    { expires: "2027-06-01", addresses: "10.0.0.0/8, ::1" },
    { expires: "2027-06-01T00:00:00Z", addresses: ["10.0.0.0/8", "::1"] },
  ],
  [
    { expires: "never", rate: "none", "max-bytes": "none", addresses: "any" },
    { expires: null, rate: null, maxBytes: null, addresses: [] },
  ],
  [{ claims: "a=1,b=x=y,a=2" }, { trust: { claims: { a: ["1", "2"], b: ["x=y"] } } }],
  [
    { ns: "shop", may: "read", keys: "orders/", locks: "*" },
    {
      rules: [
        { ns: "shop", on: "keys", prefix: "orders/", may: ["read"] },
        { ns: "shop", on: "locks", may: ["read"] },
      ],
    },
  ],
])("reads the flags %j", (values, settings) => {
  expect(settingsOf([], values, 1000)).toEqual(settings);
});

it.each([
  { expires: "soon" },
  { rate: "0" },
  { claims: "a" },
  { ns: "shop", may: "read" },
  { ns: "shop", may: "read", keys: "" },
])("refuses the flags %j", (values) => {
  expect(() => settingsOf([], values, 0)).toThrow(/--/);
});

const storedClaims = { repository_id: ["1"], ref: ["main"] };

it.each([
  [{ repository_id: ["2"] }, undefined, "--claims lacks ref: repeat each claim that stays, or pass --drop-claims ref"],
  [undefined, "constructor", "has no such claim"],
  [storedClaims, "ref", "both name ref"],
])("refuses a change to the claims %j that drops %s", (given, dropped, message) => {
  expect(() => changedClaims(storedClaims, given, dropped)).toThrow(message);
});

it("changes and adds claims, and drops those that the command line names", () => {
  const more = { repository_id: ["2"], ref: ["next"], environment: ["production"] };
  expect(changedClaims(storedClaims, more, undefined)).toEqual(more);
  expect(changedClaims(storedClaims, undefined, "ref")).toEqual({ repository_id: ["1"] });
  expect(changedClaims(storedClaims, { sub: ["a"] }, "ref,repository_id")).toEqual({ sub: ["a"] });
});

it("reads durations", () => {
  expect(["0", "30s", "15m", "12H", "7d"].map((text) => readSeconds("--ttl", text))).toEqual([
    0, 30, 900, 43_200, 604_800,
  ]);
  expect(() => readSeconds("--ttl", "1.5h")).toThrow("--ttl must be a duration");
});

it("takes the JWT from SYNOD_JWT, and says what is missing", async () => {
  expect(await jwtOf(undefined, "", { SYNOD_JWT: "a.b.c\r\n" })).toBe("a.b.c");
  await expect(jwtOf(undefined, "", {})).rejects.toThrow("set SYNOD_JWT");
  await expect(jwtOf(undefined, "", { GITHUB_ACTIONS: "true" })).rejects.toThrow("id-token: write");
});
