/** Request bodies that break off, and those that say nothing. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { firstValue } from "../../../../workers/compat/etcd/json.ts";
import { bodyOf, noBody } from "../../../../workers/http/bodies/bodies.ts";
import { problemDocument, problemOf } from "../../../../workers/http/responses/problems.ts";
import type { Route } from "../../../../workers/http/routing/declaration.ts";

/** Loaded by name, because its types are those of the Workers runtime. */
const routesFile: string = "../../../../workers/gateway/routes.ts";
const { routes } = (await import(routesFile)) as { routes: readonly Route[] };

/** A body that fails after its first byte. */
const broken = (): ReadableStream<Uint8Array> =>
  new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode("{")),
    pull: (controller) => controller.error(new TypeError("Network connection lost.")),
  });

const request = (headers: Readonly<Record<string, string>>): Request =>
  new Request("http://synod.test/kv/a", { method: "PUT", headers, body: broken(), duplex: "half" } as RequestInit);

afterEach(() => void vi.restoreAllMocks());

describe("an upload that breaks off", () => {
  it.each([
    ["with its length announced", async () => bodyOf(request({ "content-length": "10" }), 100)],
    ["without", async () => bodyOf(request({}), 100)],
    ["at etcd's API", async () => firstValue(broken(), 100)],
  ])("[U1] was not applied, and is no error of the gateway's: %s", async (_, read) => {
    const log = vi.spyOn(console, "error").mockImplementation(() => undefined);
    const error: unknown = await read().catch((thrown: unknown) => thrown);
    expect(problemDocument(problemOf(error), "PUT")).toMatchObject({ status: 400, outcome: "not-applied" });
    expect(log).not.toHaveBeenCalled();
  });
});

describe("a route that needs no body", () => {
  const post = (body: string | null, type = "application/json"): Request =>
    new Request("http://synod.test/", { method: "POST", headers: { "content-type": type }, body });
  // A body with a `type` is a value, in which `{}` means these two bytes.
  const optional = routes.flatMap(({ id, body }) =>
    body === noBody || (body?.optional && body.type === undefined) ? [[id, body] as const] : [],
  );
  const meaningOf = (read: unknown): unknown => (read as { value: unknown } | null | undefined)?.value ?? null;

  it("is each write that declares none", () => {
    expect(routes.filter(({ method, body }) => method !== "GET" && body === undefined)).toEqual([]);
  });

  it.each(optional)("%s reads a blank body like none", async (_, { read }) => {
    const expected = meaningOf(await read(post(null)));
    for (const text of ["", "{}", "null", "\ufeff{ }\r\n", " null\n"]) {
      for (const type of ["application/json", "application/x-www-form-urlencoded", "text/plain;charset=UTF-8"]) {
        expect(meaningOf(await read(post(text, type)))).toEqual(expected);
      }
    }
  });

  it.each(optional)("%s refuses a body that says something else", async (_, { read }) => {
    for (const text of ['{"ttl":"x"}', "{", "nul", "{}{}"]) {
      await expect(read(post(text))).rejects.toMatchObject({ code: "invalid-body" });
    }
  });
});
