/**
 * Makes a result fail if a program takes it for its value, as in `entry + 1` or `new Date(await synod.now())`.
 * JavaScript would go on with `NaN` or "[object Object]". The members that this file adds are not enumerable, so logs,
 * copies, comparisons and JSON do not see them. Upholds G62.
 */
import { invalid } from "../error.ts";

/** @returns a function that makes an object, or all instances of a prototype, refuse to become a number or a string. */
export function refusingConversion(message: string): <Target extends object>(target: Target) => Target {
  const refuse = (): never => {
    throw invalid(message);
  };
  const property = { value: refuse, configurable: true, writable: true };
  return (target) => Object.defineProperty(target, Symbol.toPrimitive, property);
}

/**
 * Makes the read of a field fail, unless the instance was given that field. Only for a prototype, because test
 * frameworks read all own fields of an object when they print it.
 */
export function refuseField(prototype: object, name: string, message: string): void {
  Object.defineProperty(prototype, name, {
    configurable: true,
    get(): never {
      throw invalid(message);
    },
    set(this: object, value: unknown): void {
      Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
    },
  });
}
