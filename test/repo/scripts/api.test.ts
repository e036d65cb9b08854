/** The OpenAPI document, and the files that are generated from it. */
import { basename } from "node:path";
import SwaggerParser from "@apidevtools/swagger-parser";
import { Ajv2020 } from "ajv/dist/2020.js";
import { describe, expect, it } from "vitest";
import { apiDocument, operationsOf, type ApiDocument, type Content } from "../../../scripts/api/document.ts";
import { generatedFiles } from "../../../scripts/api/generated.ts";
import { sections } from "../../../scripts/api/library/contents.ts";
import { warningKinds } from "../../../src/support/text/warnings.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";

const document = JSON.parse(openApiText) as ApiDocument;
const operations = operationsOf(document);
const files = await generatedFiles();

it.each(files)("$path is up to date; if not, run `npm run api`", ({ current, generated }) => {
  expect(current.split("\n")).toEqual(generated.split("\n"));
});

it.each(files.filter(({ path }) => path.endsWith(".md")))("$path shows no missing value", ({ generated }) => {
  // The library's signatures have `undefined` as a type, but no table has it as a value.
  expect(generated).not.toMatch(/^\|.*(`undefined`|\| undefined\b|\bundefined \|)|\[object |\bNaN\b/m);
});

it("the manual lists each kind of warning", () => {
  const page = files.find(({ path }) => basename(path) === "metrics.md")?.generated ?? "";
  expect(warningKinds().filter((kind) => !page.includes(`\`${kind}\``))).toEqual([]);
});

it.each(sections)("the library's section $name stands once in the manual, in $page.md", ({ name, page }) => {
  const pages = files.filter(({ current }) => current.includes(`<!-- generated: library ${name} -->`));
  expect(pages.map(({ path }) => basename(path))).toEqual([`${page}.md`]);
});

it("the Worker serves the document of the current routes", async () => {
  expect(JSON.stringify(document)).toBe(JSON.stringify(await apiDocument()));
});

it("the manual lists every route", () => {
  const pages = files.map(({ current }) => current).join("\n");
  const unlisted = operations.map(({ request }) => request).filter((request) => !pages.includes(`| \`${request}\` |`));
  const advice =
    "run `npm run api`. A new subject first needs `<!-- generated: routes SUBJECT -->` in its reference page";
  expect(unlisted, advice).toEqual([]);
});

describe("the OpenAPI document", () => {
  const validate = async (value: object): Promise<unknown> =>
    SwaggerParser.validate(structuredClone(value) as never, { resolve: { external: false } });

  it("passes a validator that refuses a faulty one", async () => {
    await expect(validate(document)).resolves.toMatchObject({ openapi: "3.1.0" });
    await expect(validate({ ...document, paths: { "/": { get: { responses: { 200: {} } } } } })).rejects.toThrow(
      /description/,
    );
  });

  // The validator does not look into schemas and examples. In strict mode Ajv refuses unknown keywords.
  const formats = { binary: true, int32: true, int64: true, double: true } as const;
  const ajv = new Ajv2020({ keywords: ["components"], formats, allowUnionTypes: true });
  ajv.addSchema({ components: document.components }, "api");
  const faultsOf = (schema: object, value: unknown): unknown => {
    const fits = ajv.compile(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"api#/')) as object);
    return fits(value) ? null : fits.errors;
  };
  const examplesIn = (content: Content = {}) => Object.values(content).filter((media) => "example" in media);

  it.each(operations)("has an example for $request that fits its schemas", ({ parameters, requestBody, responses }) => {
    const sent = examplesIn(requestBody?.content);
    const received = Object.values(responses).flatMap(({ content }) => examplesIn(content));
    expect(sent).toHaveLength(requestBody === undefined ? 0 : 1);
    expect(received).toHaveLength(Object.values(responses).some(({ content }) => content !== undefined) ? 1 : 0);
    const inUrl = parameters.flatMap((one) => ("example" in one && "schema" in one ? [one] : []));
    for (const { schema, example } of [...inUrl, ...sent, ...received]) expect(faultsOf(schema, example)).toBeNull();
  });

  it.each(["PATCH /services/{service}/{instance}", "PATCH /queues/{queue}"])("has both media types of %s", (name) => {
    const { content = {} } = operations.find(({ request }) => request === name)?.requestBody ?? {};
    expect(Object.keys(content)).toEqual(["application/json", "application/merge-patch+json"]);
  });

  it.each([
    ["POST /txn", true],
    ["POST /runs/{id}/retry", false],
    ["PUT /decisions/{id}", true],
    ["PUT /kv/{key}", false],
  ])("states whether %s requires a body", (name, required) => {
    expect(operations.find(({ request }) => request === name)?.requestBody).toMatchObject({ required });
  });

  it("lets responses get new fields, and refuses unknown fields in requests", () => {
    const named = (name: string): object => ({ $ref: `#/components/schemas/${name}` });
    expect(faultsOf(named("JobAdded"), { id: "encode:2-0", later: true })).toBeNull();
    expect(faultsOf(named("LockRequest"), { ttl: 30, later: true })).toMatchObject([
      { keyword: "additionalProperties" },
    ]);
    expect(faultsOf(named("Registration"), { address: 7, port: 80 })).toMatchObject([{ instancePath: "/address" }]);
  });
});
