/** Checks the arguments of the helpers that `synod/testing` and `synod/testing/worker` both have (G59). */
import { checkArgument, is, knownOptions, type Rule } from "../client/arguments/options.ts";

/** Synod checks the range. */
const secondsRule: Rule = ["a number of seconds", (value) => typeof value === "number"];

export function advanceArguments(args: readonly unknown[]): {
  readonly seconds: number;
  readonly wait: number | undefined;
} {
  const [seconds, options] = args as readonly [number, { readonly wait?: number | undefined } | undefined];
  checkArgument("advance: the duration", seconds, secondsRule);
  return { seconds, wait: knownOptions("advance", options, { wait: secondsRule }).wait };
}

export function regionArgument(method: "hang" | "resume", args: readonly unknown[]): string {
  checkArgument(`${method}: the region`, args[0], is.string);
  return args[0] as string;
}

type Time = Date | string | number;

/** Also true for the dates of other realms, as in Jest's sandbox. */
const isTime = (value: unknown): boolean =>
  ["string", "number"].includes(typeof value) || Object.prototype.toString.call(value) === "[object Date]";

/** `beforeEach(reset)` passes the context of the test runner, which is a function or an instance of a class. */
function isContext(value: unknown): boolean {
  const prototype: unknown = Object.getPrototypeOf(Object(value));
  return value === null || (!isTime(value) && prototype !== null && Object.getPrototypeOf(prototype) !== null);
}

/** @returns the option `now` of `reset`. */
export function resetArgument(args: readonly unknown[]): Time | undefined {
  if (isContext(args[0])) return undefined;
  const options = args[0] as { readonly now?: Time | undefined } | undefined;
  return knownOptions("reset", options, { now: ["a Date, a string or a number", isTime] }).now;
}
