/** Tests what `value.json` says about a value that does not fit its schema. */
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import * as v from "valibot";
import { expect, test } from "vitest";
import type { SynodError } from "../../../src/client/error.ts";
import { Entry, json, Value, type Schema } from "../../../src/client/keys/value.ts";

const stored = (value: unknown): Value => new Value(new TextEncoder().encode(json(value)));
const team = v.object({ name: v.string(), members: v.array(v.object({ age: v.number() })) });

function errorOf(read: () => unknown): SynodError {
  try {
    read();
  } catch (error) {
    return error as SynodError;
  }
  return expect.fail("nothing was thrown");
}

test("the error names each wrong field", () => {
  expect(() => stored({ name: 1, members: [{ age: 1 }, { age: "2" }] }).json(team)).toThrow(
    "does not fit the schema at name, members.1.age.",
  );
});

test("a path may consist of plain keys, may be empty, and may be missing", () => {
  const issues = [{ message: "a", path: ["members", 0, Symbol("id")] }, { message: "b", path: [] }, { message: "c" }];
  const schema: Schema<never> = { "~standard": { validate: () => ({ issues }) } };
  const error = errorOf(() => stored(1).json(schema));
  expect(error.message).toContain("the value does not fit the schema at members.0.Symbol(id), its root.");
  expect(error.details["issues"]).toBe(issues);
});

test.each([
  ["is not JSON", "hunter2", undefined],
  ["does not fit its schema", '"hunter2"', v.number()],
])("the error for a value that %s names the key, and does not quote the value", (_, value, schema) => {
  const error = errorOf(() => new Entry({ key: "password", value, modRevision: 1, version: 1 }).json(schema));
  expect(error).toMatchObject({ code: "invalid-value", message: expect.stringContaining('"password"') as string });
  expect(inspect(error) + JSON.stringify(error)).not.toContain("hunter2");
});

test("an asynchronous schema of another realm is refused, and does not give undefined", () => {
  const schema: Schema<never> = { "~standard": { validate: () => runInNewContext("Promise.resolve({})") as never } };
  expect(() => stored(1).json(schema)).toThrow("the schema must not be asynchronous");
});

test("a value that fits is returned", () => {
  const value = { name: "a", members: [{ age: 1 }] };
  expect(stored(value).json(team)).toEqual(value);
});
