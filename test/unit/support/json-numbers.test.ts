/** Tests that the numbers of a JSON text keep their digits. */
import { expect, test } from "vitest";
import { sameJson } from "../../../src/support/json/json-equal.ts";
import { parseWithDigits, parseWithIntegers, replaceLongNumbers } from "../../../src/support/json/json-numbers.ts";

const long = ["1970670598291980288", "-9007199254740993", "12345678901234567.89", "1e400", "-1E+400", "3e-324"];

test.each([...long, "1.0", "-0", "1e3", `0.${"3".repeat(28)}`])("%s keeps its digits", (number) => {
  for (const text of [number, `{"a":[1,{"b":${number}}],"c":"${number}"}`])
    expect(JSON.stringify(parseWithDigits(text))).toBe(text);
});

test.each(long)("%s is replaced, but not in a string", (number) => {
  const text = `{"\\"${number}":[${number},1.0,0.30000000000000004]}`;
  expect(replaceLongNumbers(text, (one) => `<${one}>`)).toBe(text.replace(`[${number}`, `[<${number}>`));
});

test.each([
  ["[1970670598291980288]", "[1970670598291980289]", false],
  ["[1970670598291980288]", "[ 1970670598291980288 ]", true],
  ["[1.0,0.10000000000000001]", "[1,0.1]", true],
])("%s and %s are the same: %s", (a, b, expected) => {
  expect(sameJson(a, b, parseWithIntegers)).toBe(expected);
});
