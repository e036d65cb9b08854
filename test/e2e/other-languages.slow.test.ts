/** Reads and writes JSON as programs in other languages do: with numbers of a fixed width, and with null for no value. */
import { Ajv2020 } from "ajv/dist/2020.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { nameIn, operationsOf, type ApiDocument } from "../../scripts/api/document.ts";
import type { JsonSchema } from "../../scripts/api/json-schema.ts";
import { openApiText } from "../../workers/features/openapi/routes/document.js";
import { servedSynod, type Served } from "../support/served.ts";

const document = JSON.parse(openApiText) as ApiDocument;
const operations = operationsOf(document);

let synod: Served;
beforeAll(async () => {
  synod = await servedSynod();
});
afterAll(async () => synod.stop());

interface Received {
  readonly status: number;
  readonly json: Readonly<Record<string, unknown>>;
}

/** @param body a text is a page of a backup, and anything else is sent as JSON. */
async function send(method: string, path: string, body?: unknown): Promise<Received> {
  const isPage = typeof body === "string";
  // On a slow machine, the server closes an idle connection while this process compiles schemas and cannot notice.
  const headers = { "content-type": isPage ? "application/x-ndjson" : "application/json", connection: "close" };
  const content = body === undefined ? {} : { body: isPage ? body : JSON.stringify(body) };
  const response = await fetch(synod.url + path, { method, headers, ...content });
  return { status: response.status, json: (await response.json()) as Received["json"] };
}

describe("a client whose numbers have the widths of the OpenAPI document", () => {
  const numbersThat = (validate: (value: number) => boolean) => ({ type: "number", validate }) as const;
  const formats = {
    int32: numbersThat((value) => value >= -(2 ** 31) && value < 2 ** 31),
    int64: numbersThat((value) => value >= -(2 ** 63) && value < 2 ** 63),
    float: numbersThat((value) => Math.fround(value) === value),
    double: true,
    binary: true,
  } as const;

  /** Gives numbers the formats that generators assume, unless they have their own and `keepsFormats` is true. */
  function decoderOf(keepsFormats: boolean): (request: string, received: Received) => boolean {
    const withDefaults = (_name: string, value: JsonSchema | null): unknown => {
      if (value?.type !== "number" && value?.type !== "integer") return value;
      const assumed = value.type === "number" ? "float" : "int32";
      return { ...value, format: keepsFormats ? (value.format ?? assumed) : assumed };
    };
    const api = JSON.parse(openApiText, withDefaults) as ApiDocument;
    const ajv = new Ajv2020({ strict: false, formats }).addSchema({ components: api.components }, "api");
    return (request, { status, json }) => {
      const { content } = operationsOf(api).find((one) => one.request === request)?.responses[status] ?? {};
      const schema = JSON.stringify(content?.["application/json"]?.schema ?? false).replaceAll('"#/', '"api#/');
      return ajv.validate(JSON.parse(schema) as object, json);
    };
  }

  it("decodes the responses after a restore, which a client with 32 bits cannot", async () => {
    const page = '{"type":"key","key":"colour","value":"blue","createRevision":2,"modRevision":7,"version":3}\n';
    await send("PUT", "/restore/staged/r1", { revision: 7, logTime: Date.now() });
    await send("PUT", "/restore/staged/r1/pages/0", page);
    const restored = await send("POST", "/restore/staged/r1/finish", { pages: 1 });
    expect(restored.json["revision"]).toBeGreaterThan(2 ** 32);

    const responses = new Map<string, Received>();
    async function call(request: string, path: string, body?: unknown): Promise<Received["json"]> {
      const received = await send(request.split(" ")[0] ?? "", path, body);
      expect(received.status, request).toBeLessThan(300);
      responses.set(request, received);
      return received.json;
    }
    await call("GET /time", "/time");
    await call("GET /time/regions", "/time/regions");
    await call("PUT /kv/{key}", "/kv/colour?ttl=600", "green");
    await call("GET /kv", "/kv");
    await call("POST /txn", "/txn", { else: [], if: [] });
    await call("POST /leases", "/leases", { ttl: 600 });
    const { token } = await call("POST /locks/{name}", "/locks/deploy", { ttl: 600 });
    await call("GET /locks/{name}", "/locks/deploy");
    await call("PUT /locks/{name}/{token}", `/locks/deploy/${String(token)}`);
    await call("POST /elections/{name}", "/elections/primary", { value: "a", ttl: 600 });
    const { id } = await call("POST /queues/{queue}/jobs", "/queues/mail/jobs", { data: 1 });
    await call("POST /queues/{queue}/claims", "/queues/mail/claims", {});
    await call("GET /jobs/{id}", `/jobs/${String(id)}`);
    await call("PUT /services/{service}/{instance}", "/services/web/a", { address: "127.0.0.1", port: 80, ttl: 600 });
    await call("GET /services/{service}", "/services/web");
    await call("GET /status", "/status");

    const undecodedBy = (decodes: ReturnType<typeof decoderOf>): readonly string[] =>
      [...responses].filter(([request, received]) => !decodes(request, received)).map(([request]) => request);
    expect(undecodedBy(decoderOf(true))).toEqual([]);
    expect(undecodedBy(decoderOf(false))).toEqual(
      expect.arrayContaining(["GET /time", "GET /locks/{name}", "GET /jobs/{id}", "GET /services/{service}"]),
    );
  });
});

describe("a field that is null, or an empty list in place of an object", () => {
  const instance = { address: "127.0.0.1", port: 80, ttl: 600 };
  const register = async (fields: object): Promise<Received> =>
    send("PUT", "/ns/empty/services/web/a", { ...instance, ...fields });

  it.each([
    [{ tags: null }, "tags: must be a list. Got null: leave out a field that has no value"],
    [{ region: null }, "region: must be text. Got null: leave out a field that has no value"],
    [{ meta: [] }, '"text"}. Got an empty list: leave out a field that has no value'],
    [{ meta: { zone: null } }, "meta: must map names to texts. Got null: leave out a name that has no value"],
    [{ weights: [] }, "weights: the field passing is missing. Got an empty list: leave out"],
  ])("is named as the cause: %j", async (fields, detail) => {
    const { status, json } = await register(fields);
    expect(status).toBe(400);
    expect(json["detail"]).toContain(detail);
  });

  it("is still accepted where it selects the default", async () => {
    const checks = [{ kind: "plain", name: null, status: null, output: null }];
    expect((await register({ checks, tags: [] })).status).toBe(201);
  });

  interface Variant {
    readonly path: string;
    readonly value: unknown;
  }

  /** Copies of an example in which one field is null, or is `[]` in place of an object. */
  function emptyEachField(given: JsonSchema, example: unknown): readonly Variant[] {
    const resolve = (schema: JsonSchema): JsonSchema =>
      document.components.schemas[nameIn(schema.$ref ?? "")] ?? schema;
    const { items = {}, properties = {}, oneOf = [] } = resolve(given);
    if (typeof example !== "object" || example === null) return [];
    if (Array.isArray(example)) return emptyEachField(items, example[0]).map((one) => ({ ...one, value: [one.value] }));
    const kind: unknown = Reflect.get(example, "kind");
    const chosen = oneOf.find((one) => one.properties?.["kind"]?.const === kind)?.properties ?? properties;
    return Object.entries(chosen).flatMap(([name, field]) => {
      const empty = resolve(field).type === "object" ? [null, []] : [null];
      const own = empty.map((value) => ({ path: ` = ${JSON.stringify(value)}`, value }));
      return [...own, ...emptyEachField(field, Reflect.get(example, name))].map(({ path, value }) => ({
        path: `.${name}${path}`,
        value: { ...example, [name]: value },
      }));
    });
  }

  it("is named as the cause in each route that refuses it", async () => {
    const hidden: string[] = [];
    let refusals = 0;
    for (const { request, tags, parameters, requestBody } of operations) {
      const body = requestBody?.content["application/json"];
      // These routes change the whole server, and only operators call them.
      if (body === undefined || tags.includes("server") || tags.includes("backups")) continue;
      const [method = "", template = ""] = request.split(" ");
      const path = template.replaceAll(/\{(\w+)\}/g, (_, name: string) => {
        const parameter = parameters.find((one) => "name" in one && one.name === name) ?? {};
        return String(Reflect.get(parameter, "example"));
      });
      // Without a wait, a request that is accepted ends at once.
      for (const variant of emptyEachField(body.schema, { ...(body.example as object), wait: undefined })) {
        const { json } = await send(method, `/ns/fields${path}`, variant.value);
        if (json["code"] !== "invalid-body") continue;
        const detail = String(json["detail"]);
        // The added field contradicts one of the example, whatever its value is.
        if (/exclude each other|exactly one of put/.test(detail)) continue;
        refusals += 1;
        if (!/Got (null|an empty list)/.test(detail)) hidden.push(`${request} ${variant.path}: ${detail}`);
      }
    }
    expect(hidden).toEqual([]);
    expect(refusals).toBeGreaterThan(100);
  });
});
