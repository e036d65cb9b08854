/** Warns of arguments that a method does not take, such as the condition in `transaction.delete(key, { if })`. */
import { warnOnce } from "../errors/warning.ts";

/** `map` and `forEach` pass an element, its index or key, and the collection. */
const isCallback = (args: readonly unknown[]): boolean =>
  args.length === 3 && (Array.isArray(args[2]) || args[2] instanceof Set || args[2] instanceof Map);

export function warnOfSurplus(method: string, args: readonly unknown[], parameters: number): void {
  if (args.length <= parameters || isCallback(args)) return;
  const at = args.findIndex((one, index) => index >= parameters && one !== undefined);
  if (at < 0) return;
  const surplus = args[at];
  const names = Object.getPrototypeOf(Object(surplus)) === Object.prototype ? Object.keys(surplus ?? {}) : [];
  const shown = names.length === 0 ? "" : ` { ${names.join(", ")} }`;
  const taken = parameters === 0 ? "none" : `only ${parameters}`;
  warnOnce(`${method}: argument ${at + 1}${shown} is ignored, because the call takes ${taken}`);
}

/**
 * Adds the warning to methods that `traceMethods` does not wrap.
 * @param kind the object's name for messages.
 * @param counts the number of parameters of each method.
 */
export function countArguments<Target extends object>(
  kind: string,
  target: Target,
  counts: { readonly [Name in keyof Target]?: number },
): void {
  for (const [name, parameters] of Object.entries(counts as Readonly<Record<string, number>>)) {
    const method = Reflect.get(target, name) as (...args: unknown[]) => unknown;
    const title = `${kind}.${name}`;
    Object.assign(target, {
      [name](this: unknown, ...args: unknown[]): unknown {
        warnOfSurplus(title, args, parameters);
        return method.apply(this, args);
      },
    });
  }
}
