/** Learns the routes, their fields and the schemas of their responses from the OpenAPI document. Pure. */
import { Ajv2020 } from "ajv/dist/2020.js";
import { nameIn, operationsOf, type ApiDocument, type Parameter } from "../../../scripts/api/document.ts";
import type { JsonSchema } from "../../../scripts/api/json-schema.ts";
import { fieldsOf, isRecord, schemaOf, type Draft, type Field } from "./fields.ts";
import type { Reply } from "./http.ts";

export interface Route {
  /** Such as `GET /kv/{key}`. */
  readonly name: string;
  readonly example: Draft;
  readonly fields: readonly Field[];
  /** The media type of the request's body. */
  readonly type: string;
  /** @returns how the reply breaks the route's declaration, or null. */
  readonly misfit: (reply: Reply) => string | null;
}

type Described = Parameter & { readonly example?: unknown };

export function routesOf(document: ApiDocument): readonly Route[] {
  const { components } = document;
  const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema({ components }, "api");
  const shared = (components as { readonly responses?: Readonly<Record<string, unknown>> }).responses ?? {};

  return operationsOf(document).map(({ request: name, parameters, requestBody, responses }) => {
    const described = parameters.map((one) => ("$ref" in one ? components.parameters[nameIn(one.$ref)] : one));
    const partOf = (place: string): readonly Described[] =>
      described.filter((one): one is Parameter => one?.in === place);
    const examplesIn = (place: string): Draft["query"] =>
      Object.fromEntries(partOf(place).map((one) => [one.name, one.name === "wait" ? undefined : one.example]));
    const schemaIn = (place: string): JsonSchema => ({
      properties: Object.fromEntries(partOf(place).map((one) => [one.name, one.schema])),
      required: partOf(place).flatMap((one) => (one.example === undefined ? [] : [one.name])),
    });

    // The document describes a body of JSON lines only as a text. Its example shows the fields of a line.
    const [type = "", content] = Object.entries(requestBody?.content ?? {})[0] ?? [];
    const hasLines = type === "application/x-ndjson";
    const body: unknown = hasLines ? [JSON.parse(String(content?.example))] : content?.example;
    const example = {
      path: examplesIn("path"),
      query: examplesIn("query"),
      header: {},
      body: isRecord(body) ? { ...body, wait: undefined } : body,
    };
    const parts = { path: schemaIn("path"), query: schemaIn("query"), header: schemaIn("header") };
    const schemas = content === undefined ? parts : { ...parts, body: hasLines ? schemaOf(body) : content.schema };

    const misfit = ({ status, type: received, text }: Reply): string | null => {
      const response = responses[status];
      if (response === undefined) return `the status ${status} is not declared`;
      const { content: declared } = (
        "$ref" in response ? shared[nameIn(String(response.$ref))] : response
      ) as typeof response;
      if (declared === undefined) return text === "" ? null : `a ${status} is declared without a body`;
      const schema = declared[received]?.schema;
      if (schema === undefined) return `the type "${received}" of a ${status} is not declared`;
      if (!received.endsWith("json")) return null;

      const key = `${name} ${status} ${received}`.replaceAll(/\W/g, "_");
      if (ajv.getSchema(key) === undefined)
        ajv.addSchema(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"api#/')) as object, key);
      return ajv.validate(key, jsonOf(text)) ? null : ajv.errorsText();
    };
    return { name, example, type, misfit, fields: fieldsOf(example, schemas, components.schemas) };
  });
}

/** @returns undefined if the text is no JSON. */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
