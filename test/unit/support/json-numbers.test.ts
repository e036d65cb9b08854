/** Tests which numbers of a JSON text would change on their way to a worker. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { roundedNumberIn } from "../../../src/support/json-numbers.ts";

test.each([
  ...["1970670598291980288", "-1970670598291980288", "1970670598291980300", "9007199254740993"],
  ...["1000000000000000000000", "9007199254740993.0", "9007199254740993e0", "12345678901234567.89"],
  ...["1970670598291980288.0", "1.0000000000000001", "0.99999999999999999", "0.10000000000000002001"],
  ...[
    "0.10000000000000000556",
    "0.123456789012345678",
    "123456789012345.01",
    "9.000000000000001234",
    "1e400",
    "-1E+400",
    "1e-400",
    "1.7976931348623159e308",
    "3e-324",
  ],
])("%s would change", (number) => {
  expect(roundedNumberIn(`[${number}]`)).toEqual({ number, path: [0] });
});

test.each([
  ...["0", "-0", "1.0", "1.50", "1e3", "9007199254740992", "-9007199254740991", "100000000000000000000", "0e999"],
  ...["0.30000000000000004", "1.5000000000000000000000", "0.000000000000000000001", "1E+300", "5e-324"],
  ...['"1e400"', '{"\\"9007199254740993":"\\\\"}'],
])("%s keeps its value", (text) => {
  expect(roundedNumberIn(text)).toBeNull();
});

test.each([
  ["%.17g of 0.1", "-0.10000000000000001"],
  ["%.17g of 1e23", "9.9999999999999992e+22"],
  ["%.17g with a tie, which C rounds to the even digit", "900719925474099.12"],
  ["%.20f of 0.1", "0.10000000000000000555"],
  ["%.18e of 0.1", "1.000000000000000056e-01"],
  ["all digits of 0.1", "0.1000000000000000055511151231257827021181583404541015625"],
  ["the smallest double with two digits", "4.9E-324"],
  ["a last digit that is not the nearest", "0.12345678901234567"],
])("a double is accepted as %s", (_, text) => {
  expect(roundedNumberIn(text)).toBeNull();
});

test("every double is accepted with its shortest digits, and with 17", () => {
  const doubles = fc.double({ noNaN: true, noDefaultInfinity: true });
  const isAccepted = (value: number): boolean =>
    roundedNumberIn(`[${value.toExponential()},${value.toExponential(16)}]`) === null;
  fc.assert(fc.property(doubles, isAccepted));
});

test("the path names the first number that matters", () => {
  const text = '{"a":[1,{"x":[]}],"skip":1e400,"b\\u0063":[",",[],{"d":true,"e":1e999}]}';
  expect(roundedNumberIn(text, (path) => path[0] !== "skip")).toEqual({ number: "1e999", path: ["bc", 2, "e"] });
});

test("a number with a million digits is shortened", () => {
  expect(roundedNumberIn(`1.${"0".repeat(1_000_000)}1`)?.number).toHaveLength(40);
});
