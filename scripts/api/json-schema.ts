/** Converts the Valibot schemas of declarations to JSON Schema, and collects the named ones. Pure. */
import { toJsonSchema, type ConversionConfig } from "@valibot/to-json-schema";
import { assert } from "../../src/support/assert.ts";
import { responseMark, type AnySchema } from "../../workers/http/bodies/schemas.ts";

/** The keywords that the converted schemas use for structure. */
export interface JsonSchema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly description?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
}

const pointerTo = (name: string): string => `#/components/schemas/${name}`;

/** Generators such as openapi-typescript require every field that has a `default`, also in requests. An empty default needs no words. */
function defaultInWords(field: { readonly description?: string; readonly default?: unknown }): object {
  const { default: value, description, ...rest } = field;
  if (value === undefined) return field;
  if (["null", '""', "[]", "{}"].includes(JSON.stringify(value)))
    return description === undefined ? rest : { ...rest, description };
  const words = `By default \`${JSON.stringify(value)}\``;
  return { ...rest, description: description === undefined ? words : `${description}. ${words}` };
}

/** The `format` that holds every value of a number. Undefined for other types. */
function widthOf({ type, minimum = -Infinity, maximum = Infinity }: JsonSchema): string | undefined {
  const types = [type].flat();
  if (types.includes("number")) return "double";
  if (!types.includes("integer")) return undefined;
  return minimum >= -(2 ** 31) && maximum < 2 ** 31 ? "int32" : "int64";
}

/**
 * Gives each number in the schema a `format`. Without one, generators for Go, Java and other languages choose 32 bits,
 * which round a time by up to a minute, and cannot hold a revision after a restore.
 */
export function withWidths(schema: JsonSchema): JsonSchema {
  const { items, properties, additionalProperties: values, anyOf, oneOf } = schema;
  const format = widthOf(schema);
  const fields = Object.entries(properties ?? {}).map(([name, field]) => [name, withWidths(field)] as const);
  return {
    ...schema,
    ...(format !== undefined && { format }),
    ...(items !== undefined && { items: withWidths(items) }),
    ...(properties !== undefined && { properties: Object.fromEntries(fields) }),
    ...(typeof values === "object" && { additionalProperties: withWidths(values) }),
    ...(anyOf !== undefined && { anyOf: anyOf.map(withWidths) }),
    ...(oneOf !== undefined && { oneOf: oneOf.map(withWidths) }),
  };
}

function nameOf(schema: object): string {
  const pipe = ("pipe" in schema ? schema.pipe : []) as readonly { readonly title?: string }[];
  const name = pipe.at(-1)?.title;
  assert(name !== undefined, "a schema that contains itself has a name");
  return name;
}

export class SchemaConverter {
  /** The named schemas among all that were converted. */
  readonly components = new Map<string, JsonSchema>();

  readonly #config: ConversionConfig = {
    target: "draft-2020-12",
    // Of several schemas in a pipe, the last one describes the fields. The others only improve error messages.
    typeMode: "output",
    // JSON Schema cannot express these rules. Descriptions state them.
    ignoreActions: ["check"],
    overrideRef: ({ valibotSchema }) => pointerTo(nameOf(valibotSchema)),
    overrideAction: ({ valibotAction, jsonSchema: { title, ...schema } }) =>
      valibotAction.type === "title" && title !== undefined ? { $ref: this.#register(title, schema) } : undefined,
    overrideSchema: ({ valibotSchema, jsonSchema }) => {
      if (valibotSchema.type !== "strict_object") return undefined;
      const { additionalProperties: _, ...open } = jsonSchema;
      const isResponse = "message" in valibotSchema && valibotSchema.message === responseMark;
      const entries = Object.entries(jsonSchema.properties ?? {});
      const properties = Object.fromEntries(entries.map(([name, field]) => [name, defaultInWords(field as object)]));
      return { ...(isResponse ? open : jsonSchema), properties };
    },
  };

  /** @throws {Error} if JSON Schema has no form for a part of it. */
  convert(schema: AnySchema): JsonSchema {
    const { $schema: _, $defs: __, ...converted } = toJsonSchema(schema, this.#config);
    return withWidths(converted as JsonSchema);
  }

  #register(name: string, converted: object): string {
    const schema = withWidths(converted);
    const known = this.components.get(name) ?? schema;
    assert(JSON.stringify(known) === JSON.stringify(schema), `only one schema has the name ${name}`);
    this.components.set(name, schema);
    return pointerTo(name);
  }
}
