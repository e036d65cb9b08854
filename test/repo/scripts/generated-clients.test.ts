/** What generators of clients for other languages need from the OpenAPI document: widths of numbers, and free names. */
import { describe, expect, it } from "vitest";
import { operationsOf, type ApiDocument } from "../../../scripts/api/document.ts";
import type { JsonSchema } from "../../../scripts/api/json-schema.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";

const document = JSON.parse(openApiText) as ApiDocument;

/** Whether the `format` holds every value that the schema allows. Without a format, generators choose 32 bits. */
function fitsFormat({ type, format, minimum = -Infinity, maximum = Infinity }: JsonSchema): boolean {
  const types = [type].flat();
  if (types.includes("number")) return format === "double";
  if (!types.includes("integer") || format === "int64") return true;
  return format === "int32" && minimum >= -2_147_483_648 && maximum <= 2_147_483_647;
}

/** The paths of the numbers that are too narrow. Visits every value, so it needs no list of the places of schemas. */
function findNarrowNumbers(value: unknown, path = ""): readonly string[] {
  if (typeof value !== "object" || value === null) return [];
  const inner = Object.entries(value).flatMap(([name, one]) => findNarrowNumbers(one, `${path}/${name}`));
  return fitsFormat(value) ? inner : [path, ...inner];
}

describe("the widths of numbers", () => {
  it("hold every value, in bodies, events, parameters and headers", () => {
    expect(findNarrowNumbers(document)).toEqual([]);
  });

  it.each([
    { type: "number" },
    { type: ["number", "null"], format: "float" },
    { type: "integer" },
    { type: "integer", format: "int32" },
    { type: "integer", format: "int32", minimum: 0, maximum: 2 ** 31 },
  ])("are too narrow in %j", (schema) => {
    expect(findNarrowNumbers({ parameters: [{ schema }] })).toEqual(["/parameters/0/schema"]);
  });
});

describe("the names in a Go client from openapi-generator", () => {
  const wrappedTypes = ["Bool", "Int", "Int32", "Int64", "Float32", "Float64", "String", "Time"];
  const capitalized = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);

  /** The generator declares these in the package of the schemas. */
  const generatorNames = [
    ...["APIClient", "APIResponse", "Configuration"].flatMap((name) => [name, `New${name}`]),
    ...["APIKey", "BasicAuth", "CacheExpires", "GenericOpenAPIError", "IsNil", "MappedNullable"],
    ...["ServerConfiguration", "ServerConfigurations", "ServerVariable"],
    ...wrappedTypes.flatMap((type) => [`Ptr${type}`, `Nullable${type}`, `NewNullable${type}`]),
    ...operationsOf(document).map(({ operationId }) => `Api${capitalized(operationId)}Request`),
  ];

  const namesFor = (schema: string): readonly string[] => [
    schema,
    `New${schema}`,
    `New${schema}WithDefaults`,
    `Nullable${schema}`,
    `NewNullable${schema}`,
  ];

  function findCollisions(schemas: readonly string[]): readonly string[] {
    const names = [...generatorNames, ...schemas.flatMap(namesFor)];
    return schemas.filter((schema) => namesFor(schema).some((name) => names.indexOf(name) < names.lastIndexOf(name)));
  }

  /** Released names cannot change, so the guide to HTTP tells users to map them. Do not add to this list. */
  const mapped = ["NewJob", "NewToken", "Time"];
  const unmapped = Object.keys(document.components.schemas).filter((name) => !mapped.includes(name));

  it("do not collide once the names of the guide are mapped", () => {
    expect(findCollisions(unmapped), "give the new schema another name in `named`").toEqual([]);
  });

  it.each([...mapped, "NewLease", "Configuration", "NullableJob"])("would collide with a schema %s", (name) => {
    expect(findCollisions([...unmapped, name])).toContain(name);
  });
});
