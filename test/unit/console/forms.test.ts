/** What the console's forms send, and how they word a refusal. */
import { expect, it } from "vitest";
import { changeOfFields, patchOf } from "../../../console/views/instance-patch.ts";
import { inFormWords } from "../../../console/views/tokens/form-words.ts";
import type { InstanceJson } from "../../../src/client/json-types.ts";
import { faultOfRule } from "../../../src/tokens/rules.ts";

const instanceWith = (fields: Partial<InstanceJson>): InstanceJson =>
  ({ weights: { passing: 1, warning: 1 }, tags: ["blue"], meta: { zone: "a" }, ...fields }) as InstanceJson;
const seen = instanceWith({});
const unedited = (name: string): string => ({ passing: "1", warning: "1", tags: "blue", meta: "zone=a" })[name] ?? "";

it("sends the old values again that a lost change of an instance may have replaced", () => {
  expect(patchOf(seen, unedited, [])).toBe("No field has changed");
  const doubted = [{ weights: { passing: 5 } }, { tags: [], meta: { zone: null, constructor: "x" } }];
  expect(patchOf(seen, unedited, doubted)).toEqual({
    weights: { passing: 1 },
    tags: ["blue"],
    meta: { zone: "a", constructor: null },
  });
});

it("tells a colleague's change of an instance from the user's own lost one", () => {
  const [patch, doubted] = [{ weights: { passing: 1 } }, [{ weights: { passing: 5 } }]];
  const change = (passing: number) =>
    changeOfFields(seen, instanceWith({ weights: { passing, warning: 9 } }), patch, doubted);
  expect([1, 5, 8].map(change)).toEqual([null, null, "its weight is now 8"]);
});

const rules = [
  { ns: "shop", on: "keys", may: ["read"] },
  { ns: "shop", on: "keys", may: ["read"], prefix: "a/" },
];

it.each([
  [`rules[1]: ${faultOfRule({ ns: "Shop", on: "keys", may: ["read"] })}`, /^Rule 2: the namespace must be a name/],
  ["rules[0].ns: may have 64 characters", /^Rule 1: the namespace may have 64/],
  ["name: may have 63 characters", /^The name may have 63/],
  ['its rules do not cover {"ns":"shop","on":"keys","prefix":"a/","may":["read"]}', /all that rule 2 allows$/],
  ["the new token exceeds the token of this request: expires must not be after 2030", /: the expiry must not/],
])("names the field of the token's form in: %s", (message, words) => {
  expect(inFormWords(message, rules)).toMatch(words);
});
