/** Tests what `value.json` says about a value that does not fit its schema. */
import * as v from "valibot";
import { expect, test } from "vitest";
import { json, Value, type Schema } from "../../../src/client/keys/value.ts";

const stored = (value: unknown): Value => new Value(new TextEncoder().encode(json(value)));
const team = v.object({ name: v.string(), members: v.array(v.object({ age: v.number() })) });

test("the error names each wrong field", () => {
  expect(() => stored({ name: 1, members: [{ age: 1 }, { age: "2" }] }).json(team)).toThrow(
    /does not fit the schema: name: Invalid type.*; members\.1\.age: Invalid type/,
  );
});

test("a path may consist of plain keys, may be empty, and may be missing", () => {
  const issues = [{ message: "a", path: ["members", 0, Symbol("id")] }, { message: "b", path: [] }, { message: "c" }];
  const schema: Schema<never> = { "~standard": { validate: () => ({ issues }) } };
  expect(() => stored(1).json(schema)).toThrow("the value does not fit the schema: members.0.Symbol(id): a; b; c");
});

test("a value that fits is returned", () => {
  const value = { name: "a", members: [{ age: 1 }] };
  expect(stored(value).json(team)).toEqual(value);
});
