/**
 * The numbers in the data of jobs. One that no double can hold is refused, because most workers would round it. All others
 * keep their spelling, such as `1.0`. Pure.
 */

type Path = readonly (string | number)[];

export interface WrittenNumber {
  /** As written. */
  readonly number: string;
  readonly path: Path;
}

/** A double keeps every number with at most 15 digits and an exponent below 100. */
const longNumber = /[0-9][0-9.]{15}|[0-9][eE][+-]?[0-9]{3}/;
const lexemes = /"[^"\\]*(?:\\.[^"\\]*)*"|-?[0-9][0-9.eE+-]*|[{}[\],:]/g;
const integer = /^-?[0-9]+$/;

/** Without sign, point, exponent, and the zeros at both ends. */
const significantDigits = (number: string): string =>
  /[1-9](?:[0-9]*[1-9])?/.exec(number.replace(/[eE].*/, "").replace(".", ""))?.[0] ?? "";

/** `1.50` may become `1.5`, but an integer must keep its form, and its value in a program that reads it as a double. */
function isExact(number: string): boolean {
  if (!longNumber.test(number)) return true;
  const value = Number(number);
  if (integer.test(number)) return String(value) === number && BigInt(value) === BigInt(number);
  return Number.isFinite(value) && isPrintOf(value, significantDigits(number));
}

/** So many digits tell any two doubles apart. */
const doubleDigits = 17;
/** From here on, a double's last digits may be the cents of an amount. */
const largeAmount = 1e12;

/** True if a program may print the double with these digits. C's `%.17g` prints 0.1 as 0.10000000000000001. */
function isPrintOf(value: number, digits: string): boolean {
  const shortest = significantDigits(String(value));
  if (digits === shortest) return true;
  if (digits.length > doubleDigits) return !Number.isInteger(value) && isRoundedFrom(value, digits);
  // If a double needs all its digits, fast printers do not always choose the nearest last one.
  return (shortest.length >= doubleDigits - 1 && Math.abs(value) < largeAmount) || isRoundedFrom(value, digits);
}

/** Compares with the first 101 digits of the double. A tie may be rounded either way. */
function isRoundedFrom(value: number, digits: string): boolean {
  // oxlint-disable-next-line oxc/number-arg-out-of-range -- ES2018 allows 100.
  const exact = Math.abs(value).toExponential(100).replace(".", "").slice(0, 101);
  if (digits.length > exact.length) return false;
  const unit = 10n ** BigInt(exact.length - digits.length);
  const error = 2n * (BigInt(digits) * unit - BigInt(exact));
  return -unit <= error && error <= unit;
}

/**
 * @param text valid JSON.
 * @param matters false for the paths at which a number may be rounded.
 * @returns the first number that would change, or null.
 */
export function roundedNumberIn(text: string, matters: (path: Path) => boolean = () => true): WrittenNumber | null {
  if (!longNumber.test(text)) return null;
  for (const { number, path } of respelledNumbersIn(text))
    if (!isExact(number) && matters(path)) return { number: number.slice(0, 40), path };
  return null;
}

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
    else if (!lexeme.startsWith('"') && (longNumber.test(lexeme) || String(Number(lexeme)) !== lexeme))
      yield { number: lexeme, path };
    previous = lexeme;
  }
}

/** TypeScript's library does not declare `JSON.rawJSON` yet. Node 20 lacks it, so the command must not call it. */
export const rawJson = (text: string): unknown => (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(text);

const fieldOf = (parent: unknown, name: string | number): unknown =>
  typeof parent === "object" && parent !== null && Object.hasOwn(parent, name) ? Reflect.get(parent, name) : undefined;

/**
 * Changes `value`, which was parsed from `text`, so that `JSON.stringify` writes its numbers as the text does.
 * @param matters false for the paths whose numbers must stay numbers.
 */
export function keepDigits<Value>(value: Value, text: string, matters: (path: Path) => boolean = () => true): Value {
  const root = { value };
  for (const { number, path } of respelledNumbersIn(text)) {
    if (String(Number(number)) === number || !matters(path)) continue;
    const name = path.at(-1) ?? "value";
    const parent = ["value", ...path].slice(0, -1).reduce<unknown>(fieldOf, root);
    if (typeof fieldOf(parent, name) === "number") Reflect.set(parent as object, name, rawJson(number));
  }
  return root.value;
}

/** Parses a user's JSON that is only passed on. */
export const parseWithDigits = (text: string): unknown => keepDigits<unknown>(JSON.parse(text), text);
