/** Keeps the numbers in a job's JSON as they were written, such as `1.0` or an integer too long for a double. Pure. */
import { parseJson } from "./json-shape.ts";

type Path = readonly (string | number)[];

interface WrittenNumber {
  /** The number as it is spelled in the JSON text. */
  readonly number: string;
  readonly path: Path;
}

/** Matches numbers that a double may change. A double keeps any with at most 15 digits and an exponent below 100. */
const longNumber = /[0-9][0-9.]{15}|[0-9][eE][+-]?[0-9]{3}/;
const lexemes = /"[^"\\]*(?:\\.[^"\\]*)*"|-?[0-9][0-9.eE+-]*|[{}[\],:]/g;

/** True for a long number whose digits a double would change. False for `1.0`, which only changes its spelling. */
const needsDigits = (number: string): boolean => longNumber.test(number) && String(Number(number)) !== number;

/** @param text valid JSON. @returns the text, with a replacement for each long number that a double would change. */
export const replaceLongNumbers = (text: string, replace: (number: string) => string): string =>
  longNumber.test(text)
    ? text.replaceAll(lexemes, (lexeme) => (!lexeme.startsWith('"') && needsDigits(lexeme) ? replace(lexeme) : lexeme))
    : text;

/** Any number but a short integer. It may also match inside a string. */
const unusualNumber = /(?:^|[:,[\s])(?:-0|-?[0-9]+[.eE]|-?[0-9]{16})/;

/** The numbers that `JSON.stringify` may write differently. Each path is valid until the next one is yielded. */
function* respelledNumbersIn(text: string): Generator<WrittenNumber, void> {
  if (!unusualNumber.test(text)) return;
  const path: (string | number)[] = [];
  let previous = "";
  for (const [lexeme] of text.matchAll(lexemes)) {
    const position = path.at(-1);
    if (lexeme === "{" || lexeme === "[") path.push(lexeme === "[" ? 0 : "");
    else if (lexeme === "}" || lexeme === "]") path.pop();
    else if (lexeme === ":") path[path.length - 1] = JSON.parse(previous) as string;
    else if (lexeme === ",") path[path.length - 1] = typeof position === "number" ? position + 1 : "";
    else if (!lexeme.startsWith('"') && String(Number(lexeme)) !== lexeme) yield { number: lexeme, path };
    previous = lexeme;
  }
}

const fieldOf = (parent: unknown, name: string | number): unknown =>
  typeof parent === "object" && parent !== null && Object.hasOwn(parent, name) ? Reflect.get(parent, name) : undefined;

/**
 * Changes `value`, which was parsed from `text`, so that `JSON.stringify` writes its numbers as the text does.
 * @param matters false for the paths whose numbers must stay numbers.
 */
export function keepDigits<Value>(
  value: Value,
  text: string,
  matters: (path: Path, number: string) => boolean = () => true,
): Value {
  const root = { value };
  for (const { number, path } of respelledNumbersIn(text)) {
    if (!matters(path, number)) continue;
    const name = path.at(-1) ?? "value";
    const parent = ["value", ...path].slice(0, -1).reduce<unknown>(fieldOf, root);
    if (typeof fieldOf(parent, name) === "number") Reflect.set(parent as object, name, JSON.rawJSON(number));
  }
  return root.value;
}

/** Parses a user's JSON that is only passed on. */
export const parseWithDigits = (text: string): unknown => keepDigits<unknown>(JSON.parse(text), text);

/**
 * Parses a user's JSON for a comparison. An integer that a double would round, such as an id of 64 bits, becomes an
 * object that has its digits. Other numbers are doubles.
 */
export const parseWithIntegers = (text: string): unknown =>
  keepDigits(parseJson(text), text, (_, number) => /^-?[0-9]{16,}$/.test(number));

/** @returns the digits of a long integer from `parseWithIntegers`, or null for any other value. */
export const digitsOf = (value: unknown): string | null =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === null ? JSON.stringify(value) : null;
