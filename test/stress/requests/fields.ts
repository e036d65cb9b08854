/** Lists the fields of a request, each with a plausible request in which it can be set. Pure. */
import { nameIn } from "../../../scripts/api/document.ts";
import type { JsonSchema } from "../../../scripts/api/json-schema.ts";

type Values = Readonly<Record<string, unknown>>;

/** A request before it is encoded. */
export interface Draft {
  readonly path: Values;
  readonly query: Values;
  readonly header: Values;
  readonly body: unknown;
}

export type Schema = JsonSchema & { readonly maxLength?: number; readonly maxItems?: number };

export interface Field {
  /** The keys that lead from the draft to the field, such as `["body", "checks", 0, "id"]`. */
  readonly at: readonly (string | number)[];
  readonly schema: Schema;
  /** Requests that contain the field. The second lacks its optional siblings, because some fields exclude each other. */
  readonly drafts: readonly [Draft, Draft];
}

/** Transactions contain transactions, so the descent needs an end. */
const maxDepth = 6;

export const isRecord = (value: unknown): value is Values =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export const valueAt = (root: unknown, at: Field["at"]): unknown =>
  at.reduce((value, key) => (value as Values | null | undefined)?.[key], root);

/** @returns a copy with the value. It equals `root` if the field's parent is missing. */
export function withValue<Root>(root: Root, [key, ...rest]: Field["at"], value: unknown): Root {
  if (key === undefined) return value as Root;
  if (Array.isArray(root))
    return root.map((item: unknown, at) => (at === key ? withValue(item, rest, value) : item)) as Root;
  return isRecord(root) ? { ...root, [key]: withValue(root[key], rest, value) } : root;
}

/** Infers a schema from an example. */
export function schemaOf(example: unknown): Schema {
  if (Array.isArray(example)) return { type: "array", items: schemaOf(example[0]) };
  if (!isRecord(example)) return { type: typeof example };
  const properties = Object.fromEntries(Object.entries(example).map(([key, value]) => [key, schemaOf(value)]));
  return { type: "object", properties };
}

/** @param parts the schema of each part of the draft. @param named the targets of `$ref`. */
export function fieldsOf(
  example: Draft,
  parts: Readonly<Record<string, Schema>>,
  named: Readonly<Record<string, Schema>> = {},
): readonly Field[] {
  const variantsOf = (schema: Schema): readonly Schema[] => {
    if (schema.$ref !== undefined) return variantsOf(named[nameIn(schema.$ref)] ?? {});
    return (schema.anyOf ?? schema.oneOf)?.flatMap(variantsOf).filter(({ type }) => type !== "null") ?? [schema];
  };

  /** A small value that fits. An object without required fields gets its first field. */
  const plainValue = (given: Schema, depth = 0): unknown => {
    const [{ type, items, properties, required, minimum = 1, maximum = 10, ...schema } = {}] = variantsOf(given);
    if (schema.const !== undefined || schema.enum !== undefined) return schema.const ?? schema.enum?.[0];
    if (type === "integer" || type === "number") return Math.max(minimum, Math.min(maximum, 10));
    if (type === "boolean") return true;
    if (items !== undefined) return depth > maxDepth ? [] : [plainValue(items, depth + 1)];
    if (type !== "object") return "a";
    const keys = required?.length ? required : Object.keys(properties ?? {}).slice(0, 1);
    return Object.fromEntries(keys.map((key) => [key, plainValue(properties?.[key] ?? {}, depth + 1)]));
  };

  const fits = (value: unknown, { type, properties = {}, required = [] }: Schema): boolean => {
    if (type === "array") return Array.isArray(value);
    if (type !== "object") return value !== undefined;
    // The variants of a union differ in a constant, such as the `kind` of a check.
    return isRecord(value) && required.every((key) => (properties[key]?.const ?? value[key]) === value[key]);
  };

  function* walk(given: Schema, at: Field["at"], parents: Field["drafts"]): Generator<Field> {
    for (const schema of at.length > maxDepth ? [] : variantsOf(given)) {
      const filled = (draft: Draft): Draft =>
        fits(valueAt(draft, at), schema) ? draft : withValue(draft, at, plainValue(schema));
      const [full, bare] = [filled(parents[0]), filled(parents[1])];
      if (at.length > 1 || at[0] === "body") yield { at, schema, drafts: [full, bare] };

      const { items, properties = {}, required = [], additionalProperties: values } = schema;
      if (items !== undefined) yield* walk(items, [...at, 0], [full, bare]);
      if (typeof values === "object") yield* walk(values, [...at, "a"], [full, bare]);
      for (const [key, property] of Object.entries(properties)) {
        const kept = Object.entries(valueAt(bare, at) as Values).filter(
          ([one]) => one === key || required.includes(one),
        );
        const alone = withValue(bare, at, Object.fromEntries(kept));
        // An operation such as `{ put }` has exactly one field, so a field of its own object needs no siblings.
        const isChoice = Object.values(properties).every((one) => variantsOf(one)[0]?.type === "object");
        const beside = isChoice && required.length === 0 ? withValue(full, at, valueAt(alone, at)) : full;
        yield* walk(property, [...at, key], [beside, withValue(full, at, valueAt(alone, at))]);
      }
    }
  }
  return Object.entries(parts).flatMap(([part, schema]) => [...walk(schema, [part], [example, example])]);
}
