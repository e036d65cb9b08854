/** Builds the OpenAPI 3.1 document from the declarations of routes. Pure. */
import { version } from "../../src/support/version.ts";
import { problemSchema } from "../../workers/http/responses/problem-schema.ts";
import { problemKind } from "../../workers/http/responses/problems.ts";
import { responseHeaders } from "../../workers/http/responses/response-headers.ts";
import { meaningOf } from "../../workers/http/routing/request-headers.ts";
import { codesOf, publicPath, type DeclaredResponse, type Route } from "../../workers/http/routing/declaration.ts";
import { segmentText } from "../../workers/http/routing/segments.ts";
import { SchemaConverter, withWidths } from "./json-schema.ts";

export type Subjects = Readonly<Record<string, readonly { readonly route: Route }[]>>;

const description = `Keys, locks, service discovery, jobs and time, replicated with Paxos.

Responses can get new fields. \`x-events\` has the data of Server-Sent Events by their names. \`x-permission\` is the permission that an operation or a header needs, and its \`also\` what a request with that parameter or field needs in addition. The one API token of a deployment has all permissions. The etcd API (\`/v3\`) and the Consul API (\`/v1\`) are not described here.`;

const servers = [
  { url: "/", description: "The namespace `default`" },
  { url: "/ns/{namespace}", description: "Any namespace", variables: { namespace: { default: "default" } } },
];

const text = { type: "string" };
const binary = { type: "string", format: "binary" };

const mapped = <T, U>(record: Readonly<Record<string, T>>, map: (value: T, name: string) => U): Record<string, U> =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]));

const exampleOf = (example: unknown): object => (example === undefined || example === null ? {} : { example });

export function openApiDocument(subjects: Subjects) {
  const schemas = new SchemaConverter();
  const problem = { "application/problem+json": { schema: schemas.convert(problemSchema) } };
  const paths: Record<string, Record<string, object>> = {};
  for (const [tag, all] of Object.entries(subjects)) {
    for (const { route } of all) {
      (paths[publicPath(route.path)] ??= {})[route.method.toLowerCase()] = {
        operationId: route.id,
        tags: [tag],
        summary: `${route.about.charAt(0).toUpperCase()}${route.about.slice(1)}`,
        "x-permission": route.permission,
        parameters: parametersOf(route),
        ...requestBodyOf(route, schemas),
        responses: responsesOf(route, schemas, problem),
      };
    }
  }
  const headers = new Set(Object.values(subjects).flatMap((all) => all.flatMap(({ route }) => route.headers ?? [])));
  return {
    openapi: "3.1.0",
    info: { title: "Synod", version, description, license: { name: "Apache-2.0", identifier: "Apache-2.0" } },
    servers,
    security: [{ apiToken: [] }],
    tags: Object.keys(subjects).map((name) => ({ name })),
    paths,
    components: {
      securitySchemes: { apiToken: { type: "http", scheme: "bearer" } },
      parameters: Object.fromEntries([...headers].map((name) => [name, headerParameter(name, meaningOf(name))])),
      headers: mapped(responseHeaders, (about) => ({ description: about, schema: text })),
      responses: { Problem: { description: "A problem (RFC 9457)", content: problem } },
      schemas: Object.fromEntries([...schemas.components].toSorted(([a], [b]) => (a < b ? -1 : 1))),
    },
  };
}

const headerParameter = (name: string, { about, permission }: { about: string; permission?: object }): object => ({
  name,
  in: "header",
  description: about,
  schema: text,
  ...(permission === undefined ? {} : { "x-permission": permission }),
});

function parametersOf({ path, segments = {}, parameters, headers = [], responses, example }: Route): readonly object[] {
  const [examplePath = "", exampleQuery] = example.url.split("?");
  const sent = new URLSearchParams(exampleQuery);
  const inPath = Object.entries(segments)
    .toSorted(([a], [b]) => path.indexOf(`${a}}`) - path.indexOf(`${b}}`))
    .map(([name, { about, integer }]) => {
      const value = segmentText(path, name)(examplePath);
      const typed = integer
        ? { schema: withWidths({ type: "integer" }), example: Number(value) }
        : { schema: text, example: value };
      return { name, in: "path", required: true, description: about, ...typed };
    });
  const inQuery = parameters.map(({ name, about, schema: declared, repeatable }) => {
    const schema = withWidths(declared);
    const values = sent.getAll(name).map((one): unknown => (schema.type === "string" ? one : JSON.parse(one)));
    const typed = repeatable
      ? { schema: { type: "array", items: schema }, ...exampleOf(values.length === 0 ? null : values) }
      : { schema, ...exampleOf(values[0]) };
    return { name, in: "query", description: about, ...typed };
  });
  const resumes = Object.values(responses).some((one) => one.resumes === true);
  return [
    ...inPath,
    ...inQuery,
    ...headers.map((name) => ({ $ref: `#/components/parameters/${name}` })),
    ...(resumes ? [headerParameter("Last-Event-ID", { about: "Continues the stream after this event" })] : []),
  ];
}

/** The media types of a request or a response. The example belongs to the first one. */
function contentOf(
  { json, jsonType = "application/json", type, events }: Omit<DeclaredResponse, "about">,
  example: unknown,
  schemas: SchemaConverter,
): Record<string, object> {
  const types: [string, object][] = [];
  if (json !== undefined) types.push([jsonType, { schema: schemas.convert(json) }]);
  if (type !== undefined) types.push([type, { schema: binary }]);
  if (events !== undefined) {
    types.push(["text/event-stream", { schema: text, "x-events": mapped(events, (one) => schemas.convert(one)) }]);
  }
  return Object.fromEntries(
    types.map(([name, media], at) => [name, { ...media, ...exampleOf(at === 0 ? example : null) }]),
  );
}

function requestBodyOf({ body, example }: Route, schemas: SchemaConverter): object {
  const content = contentOf(body ?? {}, example.body, schemas);
  if (body?.otherJsonType !== undefined)
    Object.assign(content, contentOf({ ...body, jsonType: body.otherJsonType }, null, schemas));
  return Object.keys(content).length === 0 ? {} : { requestBody: { required: body?.optional !== true, content } };
}

/** @param problem the content of a problem. */
function responsesOf(route: Route, schemas: SchemaConverter, problem: object): object {
  const problems = new Map(
    [...Map.groupBy(codesOf(route), (code) => problemKind(code).status)].map(([status, codes]) => [
      String(status),
      codes.map((code) => `\`${code}\``).join(", "),
    ]),
  );
  const declared = mapped<DeclaredResponse, object>(route.responses, (response, status) => {
    const success = status === Object.keys(route.responses)[0] ? route.example.success : null;
    const example = Number(status) === route.example.status ? route.example.response : success;
    const codes = problems.get(status);
    const content = { ...contentOf(response, example, schemas), ...(codes === undefined ? {} : problem) };
    const headers = (response.headers ?? []).map((name) => [name, { $ref: `#/components/headers/${name}` }] as const);
    return {
      description: codes === undefined ? response.about : `${codes}. ${response.about}`,
      ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
      ...(Object.keys(content).length === 0 ? {} : { content }),
    };
  });
  const refused = mapped(Object.fromEntries(problems), (codes) => ({
    $ref: "#/components/responses/Problem",
    description: codes,
  }));
  return { ...refused, ...declared };
}
