/**
 * Finds the numbers in a JSON text that lose something in `JSON.parse` and `JSON.stringify`. The gateway and the command
 * refuse them in the data of jobs. A double loses nothing, however many digits its program has printed. Pure.
 */

export interface RoundedNumber {
  /** As written, and at most 40 characters of it. */
  readonly number: string;
  readonly path: readonly (string | number)[];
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
export function roundedNumberIn(
  text: string,
  matters: (path: RoundedNumber["path"]) => boolean = () => true,
): RoundedNumber | null {
  if (!longNumber.test(text)) return null;
  const path: (string | number)[] = [];
  let previous = "";
  for (const [lexeme] of text.matchAll(lexemes)) {
    const position = path.at(-1);
    if (lexeme === "{" || lexeme === "[") path.push(lexeme === "[" ? 0 : "");
    else if (lexeme === "}" || lexeme === "]") path.pop();
    else if (lexeme === ":") path[path.length - 1] = JSON.parse(previous) as string;
    else if (lexeme === ",") path[path.length - 1] = typeof position === "number" ? position + 1 : "";
    else if (!lexeme.startsWith('"') && !isExact(lexeme) && matters(path)) return { number: lexeme.slice(0, 40), path };
    previous = lexeme;
  }
  return null;
}
