/** Writes the schemas of `/openapi.json` as TypeScript types without imports. The schema `Job` becomes `JobJson`. */
import type { JsonSchema } from "./json-schema.ts";
import { nameIn, type ApiDocument } from "./document.ts";

const header =
  "// The JSON of the HTTP API, as far as the client uses it. Do not edit: `npm run api` generates this file.";

const commentOf = ({ description }: JsonSchema): string =>
  description === undefined ? "" : `/** ${description}. */\n`;

function typeOf(schema: JsonSchema): string {
  const { $ref, type, items = {}, anyOf, oneOf } = schema;
  const options = anyOf ?? oneOf;
  if ($ref !== undefined) return `${nameIn($ref)}Json`;
  if ("const" in schema) return JSON.stringify(schema.const);
  if (schema.enum !== undefined) return schema.enum.map((one) => JSON.stringify(one)).join(" | ");
  if (options !== undefined) return options.map(typeOf).join(" | ");
  if (type === "object") return objectOf(schema);
  if (type === "array") return `readonly (${typeOf(items)})[]`;
  return type === undefined ? "unknown" : [type].flat().join(" | ").replace("integer", "number");
}

function objectOf({ properties, required = [], additionalProperties: values }: JsonSchema): string {
  if (properties === undefined)
    return `Readonly<Record<string, ${typeof values === "object" ? typeOf(values) : "unknown"}>>`;
  const lines = Object.entries(properties).map(
    ([name, field]) =>
      `${commentOf(field)}readonly ${JSON.stringify(name)}${required.includes(name) ? "" : "?"}: ${typeOf(field)};`,
  );
  return `{\n${lines.join("\n")}\n}`;
}

/** @param client its source code. Only the types that it names are written, with those that they need. */
export function clientTypes({ components: { schemas } }: ApiDocument, client: string): string {
  const declared = new Map<string, string>();
  const declareNamedIn = (code: string): void => {
    for (const [, name = ""] of code.matchAll(/\b([A-Z]\w*)Json\b/g)) {
      const schema = schemas[name];
      if (schema === undefined || declared.has(name)) continue;
      const type = typeOf(schema);
      const text = schema.properties === undefined ? `type ${name}Json = ${type};` : `interface ${name}Json ${type}`;
      declared.set(name, `${commentOf(schema)}export ${text}`);
      declareNamedIn(type);
    }
  };
  declareNamedIn(client);
  return [header, ...Object.keys(schemas).flatMap((name) => declared.get(name) ?? [])].join("\n\n");
}
