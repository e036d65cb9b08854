/**
 * Strict JSON parsing. Text in the form of `JSON.stringify` takes a fast path without a second scan. Both paths must
 * give the same result for any input. The tests force the scan by appending a space.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { anyCharacter } from "../../../support/any-character.ts";
import { alike, shape, unitsOf } from "./both-paths.ts";

describe("strict JSON", () => {
  it("accepts any output of JSON.stringify", async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 10 }), (value) => {
        const text = JSON.stringify(value);
        expect(shape(alike(text))).toBe(shape({ ok: true, value: JSON.parse(text) as unknown }));
      }),
      { numRuns: 1_000 },
    );
  });

  it("both paths agree on arbitrary text", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter }), (text) => void alike(text)),
      { numRuns: 1_000 },
    );
    const unit = fc.constantFrom(...unitsOf('{}[]",:\\ 01au'));
    await fc.assert(
      fc.property(fc.string({ unit, maxLength: 12 }), (text) => void alike(text)),
      { numRuns: 3_000 },
    );
  });

  it.each([
    '{"a":1,"a":1}',
    '{"a":1,"\\u0061":1}',
    '{"\\u0061":1,"\\u0061":1}',
    '{"__proto__":1,"__proto__":1}',
    '{"":1,"":2}',
    '[{"a":{"b":1,"c":[],"b":1}}]',
    '{"\\ud800":1,"\\uD800":1}',
    '{"1":1,"1":1}',
    '{"twice":1,"\\\\":1,"\\u005c":1}',
    // Serializing the parsed value gives a text of the original length.
    '{"a":1,"a":1e8}',
  ])("a member twice is refused: %s", (text) => {
    expect(alike(text)).toMatchObject({ ok: false, reason: expect.stringContaining("appears twice") as unknown });
  });

  it.each([
    '{"a":{"a":1},"b":[{"a":1},{"a":1}]}',
    '{"a":"a","b":"a"}',
    '{"a":":","b":"\\":"}',
    '{"__proto__":{"polluted":true}}',
    '{"constructor":1,"toJSON":2,"hasOwnProperty":3}',
    '{"2":1,"1":2}',
    '{"once":1,"\\\\":1,"b\\\\":"\\\\","b":1}',
    '["\\ud800"]',
    '{"a":-0}',
    '{"a":1e400}',
    '{"a":9007199254740993}',
    "-0",
    '"text"',
    "null",
    "[]",
    " {}",
    "{}\r\n",
  ])("is taken as it is: %s", (text) => {
    const answer = alike(text);
    expect(answer.ok && shape(answer.value)).toBe(shape(JSON.parse(text)));
    expect(({} as { readonly polluted?: boolean }).polluted).toBeUndefined();
  });

  it.each([
    "",
    " ",
    "\ufeff{}",
    "{}\ufeff",
    "{}{}",
    "{'a':1}",
    "[1,]",
    "01",
    "NaN",
    "Infinity",
    '"\n"',
    '"\\x"',
    "\u00a0{}",
    "undefined",
  ])("is no JSON: %j", (text) => {
    expect(alike(text)).toEqual({
      ok: false,
      reason: expect.stringMatching(/^the body is (not JSON|empty)/) as unknown,
    });
  });

  it.each([
    ["lists", "[", "]"],
    ["objects", '{"a":', "}"],
  ])("%s may nest as deep as the limit, and no deeper", (_, before, after) => {
    const nested = (depth: number): string => before.repeat(depth - 1) + "[]" + after.repeat(depth - 1);
    for (let depth = 1; depth <= limits.requests.jsonDepth; depth += 1) expect(alike(nested(depth)).ok).toBe(true);
    for (const depth of [limits.requests.jsonDepth + 1, 100, 1_000]) {
      expect(alike(nested(depth))).toEqual({
        ok: false,
        reason: `the body nests deeper than ${limits.requests.jsonDepth}`,
      });
    }
  });
});
