/**
 * Validates arguments and options, because JavaScript callers have no compiler. A method calls `checkOptions` first, with
 * one rule for each option. Only `undefined` stands for an option that is left out.
 */
import { invalid } from "./error.ts";

/** What a value must be, as in "must be a string", and the test for it. */
export type Rule = readonly [expected: string, holds: (value: unknown) => boolean];

/** The compiler demands a rule for each option. */
export type Rules<Options> = { readonly [Name in keyof Required<Options>]: Rule };

const typed = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];

const range = (least: number, most: number): string => `from ${least}${most === Infinity ? "" : ` to ${most}`}`;

const number = (least: number, most = Infinity): Rule => [
  `a number ${range(least, most)}`,
  (value) => typeof value === "number" && value >= least && value <= most,
];

const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

export const is = {
  string: typed("string"),
  boolean: typed("boolean"),
  function: typed("function"),
  /** Not an array, a `Map`, a signal or another built-in class. */
  object: ["an object", (value) => kindOf(value) === "Object"] as Rule,
  strings: [
    "an object of strings",
    (value) => kindOf(value) === "Object" && Object.values(value as object).every((one) => typeof one === "string"),
  ] as Rule,
  bytes: ["a string or a Uint8Array", (value) => typeof value === "string" || value instanceof Uint8Array] as Rule,
  /** Signals of other realms and of polyfills count, and `fetch` takes null for none. */
  signal: ["an AbortSignal", (value) => value === null || "aborted" in Object(value)] as Rule,
  number,
  integer: (least: number, most = Infinity): Rule => [
    `an integer ${range(least, most)}`,
    (value) => Number.isSafeInteger(value) && number(least, most)[1](value),
  ],
  oneOf: (...values: readonly unknown[]): Rule => [
    values.map(describe).join(" or "),
    (value) => values.includes(value),
  ],
  either: (...rules: readonly Rule[]): Rule => [
    rules.map(([expected]) => expected).join(" or "),
    (value) => rules.some(([, holds]) => holds(value)),
  ],
  listOf: ([expected, holds]: Rule): Rule => [
    `an array, each element ${expected}`,
    (value) => Array.isArray(value) && Array.from(value).every(holds),
  ],
} as const;

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
}

/** The option of every call. */
export const callRules = { signal: is.signal } as const;

/** The time to live of a lease, a lock or a leadership, in seconds. */
export const ttlRule = is.integer(1, 9e9);

function describe(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  return Object(value) === value || typeof value === "bigint" ? `a value of the type ${kindOf(value)}` : String(value);
}

/** @param what the argument, such as "the revision". @throws {SynodError} `invalid-argument` */
export function checkArgument(what: string, value: unknown, [expected, holds]: Rule): void {
  if (!holds(value)) throw invalid(`${what} must be ${expected}, not ${describe(value)}`);
}

/**
 * @param method its name for the message.
 * @param required the options that cannot be left out.
 * @throws {SynodError} `invalid-argument` for an unknown, mistyped or missing option.
 */
export function checkOptions<Options extends object>(
  method: string,
  options: Options | undefined,
  rules: Rules<Options>,
  ...required: readonly (keyof Options & string)[]
): void {
  const given = Object(options) as Readonly<Record<string, unknown>>;
  // A controller, a request, a lock or an entry may stand for options. Its other fields are no mistakes.
  const isInstance = Object.getPrototypeOf(Object.getPrototypeOf(given) ?? given) !== null;
  if (options !== undefined && !("signal" in given)) checkArgument(`${method}: the options`, options, is.object);
  const known = Object.keys(rules);
  for (const name of [...(isInstance ? [] : Object.keys(given)), ...known]) {
    if (given[name] === undefined && !(required as readonly string[]).includes(name)) continue;
    if (!known.includes(name))
      throw invalid(`${method}: the option ${name} is unknown; it takes ${known.join(", ") || "none"}`);
    checkArgument(`${method}: ${name}`, given[name], rules[name as keyof Options]);
  }
}

/** For a method without options. A number is the index that `map` passes, as in `keys.map(op.get)`. */
export function refuseOptions(method: string, options: unknown): void {
  if (typeof options !== "number") checkOptions(method, options as object, {});
}
