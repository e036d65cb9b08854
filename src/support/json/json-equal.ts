/** Compares JSON values. The order of an object's fields does not count, because many programs do not keep it. Pure. */

export function sameValue(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return a === b;
  const fields = Object.entries(a);
  if (Array.isArray(a) !== Array.isArray(b) || fields.length !== Object.keys(b).length) return false;
  return fields.every(([name, value]) => Object.hasOwn(b, name) && sameValue(value, Reflect.get(b, name)));
}

/** @param a,b valid JSON texts. */
export const sameJson = (a: string, b: string, parse: (json: string) => unknown): boolean =>
  a === b || sameValue(parse(a), parse(b));
