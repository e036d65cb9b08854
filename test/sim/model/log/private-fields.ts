/**
 * Reads the private fields of an object through V8, and never writes them. The model compares states of the production
 * `Log` by all its fields, which automatically includes fields that are added later.
 */
import { setFlagsFromString } from "node:v8";
import { runInThisContext } from "node:vm";

// Allows code compiled after this line to call V8's runtime functions.
setFlagsFromString("--allow-natives-syntax");
/** V8's `PRIVATE_NAMES_ONLY`. The inspector returns the same fields but is thirty times slower. */
const privateNames = 32;
const keysOf = runInThisContext(`(object) => %GetOwnPropertyKeys(object, ${privateNames})`) as (
  object: object,
) => readonly symbol[];

/** Classes whose values can be serialized directly. */
const plain = new Set(["Object", "Array", "Map", "Set"]);

/**
 * The private fields by name with `#`, including inherited ones. An instance of another class is expanded into its
 * fields. @param outside fields to omit, because they refer to state outside the object.
 */
export function privateFields(object: object, outside: ReadonlySet<string> = new Set()): Map<string, unknown> {
  const fields = new Map<string, unknown>();
  addFields(fields, object, "", outside);
  return fields;
}

function addFields(fields: Map<string, unknown>, object: object, prefix: string, outside: ReadonlySet<string>): void {
  for (const key of keysOf(object)) {
    const name = key.description ?? "";
    // Private methods show under the name of their class.
    if (!name.startsWith("#") || outside.has(name)) continue;
    const value: unknown = Reflect.get(object, key);
    if (typeof value === "object" && value !== null && !plain.has(value.constructor.name)) {
      addFields(fields, value, `${prefix}${name}.`, outside);
    } else fields.set(`${prefix}${name}`, value);
  }
}
