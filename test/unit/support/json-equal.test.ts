/** Tests which JSON texts have the same value. */
import { expect, test } from "vitest";
import { sameJson } from "../../../src/support/json/json-equal.ts";

test.each([
  ['{"a":1,"b":[{"c":null,"d":2}]}', '{"b":[{"d":2,"c":null}],"a":1}', true],
  ["[1,2]", "[2,1]", false],
  ['{"a":1}', '{"a":1,"b":2}', false],
  ['{"a":1}', '{"a":"1"}', false],
  ['{"__proto__":{}}', '{"a":{}}', false],
  ["[]", "{}", false],
  ["null", "{}", false],
])("%s and %s are the same: %s", (a, b, expected) => {
  expect([sameJson(a, b, JSON.parse), sameJson(b, a, JSON.parse)]).toEqual([expected, expected]);
});
