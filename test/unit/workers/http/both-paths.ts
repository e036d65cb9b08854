/** Compares both paths of the strict JSON parser. */
import { expect } from "vitest";
import { strictJson } from "../../../../workers/http/bodies/strict-json.ts";

const lookedAt = (text: string): ReturnType<typeof strictJson> => strictJson(`${text} `);

/** Asserts that both paths agree, including the sign of zero and the order of fields. */
export function alike(text: string): ReturnType<typeof strictJson> {
  const answer = strictJson(text);
  // The space can move the position of a syntax error, so compare only that both paths reject.
  const syntax = /^the body is (not JSON|empty)/;
  const said = [answer, lookedAt(text)].map((one) => (one.ok || !syntax.test(one.reason) ? shape(one) : "no JSON"));
  expect(said[0]).toBe(said[1]);
  return answer;
}

/** Serializes a value with the details that `JSON.stringify` loses: -0, infinities and lone surrogates. */
export function shape(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(shape).join()}]`;
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
  if (typeof value !== "object" || value === null) return typeof value + JSON.stringify(value);
  const fields = Reflect.ownKeys(value).map((name) => `${JSON.stringify(name)}:${shape(Reflect.get(value, name))}`);
  return `${Object.getPrototypeOf(value) === Object.prototype ? "" : "foreign"}{${fields.join()}}`;
}

export const unitsOf = (text: string): readonly string[] => text.split("");
