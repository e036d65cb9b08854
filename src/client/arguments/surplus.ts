/** Warns of arguments that a method does not take, such as the condition in `transaction.delete(key, { if })`. */
import { warnOnce } from "../errors/warning.ts";
import { ignoredOptionsText, remedyByMethod, remedyText } from "./mistakes.ts";

/** `map` and `forEach` pass an element, its index or key, and the collection. */
const isCallback = (args: readonly unknown[]): boolean =>
  args.length === 3 && typeof args[2] === "object" && Symbol.iterator in Object(args[2]);

export function warnOfSurplus(method: string, given: ArrayLike<unknown>, parameters: number): void {
  if (given.length <= parameters) return;
  const args = Array.from(given);
  if (isCallback(args)) return;
  const at = args.findIndex((one, index) => index >= parameters && one !== undefined);
  if (at < 0) return;

  const surplus = args[at];
  const names = Object.getPrototypeOf(Object(surplus)) === Object.prototype ? Object.keys(surplus ?? {}) : [];
  const shown = names.length === 0 ? "" : ` { ${names.join(", ")} }`;
  const taken = parameters === 0 ? "none" : `only ${parameters}`;
  const advice =
    typeof surplus === "function"
      ? `. The function never runs${remedyText(surplus, remedyByMethod[method])}`
      : ignoredOptionsText(method, names);
  warnOnce(`${method}: argument ${at + 1}${shown} is ignored, because the call takes ${taken}${advice}`);
}

/**
 * Adds the warning to methods that `traceMethods` does not wrap. A method without parameters fits any callback, as in
 * `process.on("SIGTERM", worker.stop.bind(worker))`. So it does not warn if it is bound, or is called without its object.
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
    const counted = function (this: Readonly<Record<string, unknown>> | undefined, ...args: unknown[]): unknown {
      if (args.length > parameters) {
        // `Array.from` and the `map` of an iterator pass only an element and its index.
        const fitsCallback = parameters === 0 || (args.length === 2 && typeof args[1] === "number");
        if (!fitsCallback || this?.[name] === counted) warnOfSurplus(title, args, parameters);
      }
      return method.apply(this, args);
    };
    if (parameters === 0) Object.assign(counted, { bind: (self: unknown) => method.bind(self) });
    Object.assign(target, { [name]: counted });
  }
}
