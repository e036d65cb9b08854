/** Compares the responses and events of the native API in these tests with the declarations of their routes. */
import * as v from "valibot";
import { expect } from "vitest";
import type { AnySchema } from "../../workers/http/bodies/schemas.ts";
import { problemSchema } from "../../workers/http/responses/problem-schema.ts";
import { codesOf, type DeclaredResponse, type Route } from "../../workers/http/routing/declaration.ts";
import { partsOf } from "../../workers/http/routing/paths.ts";
import { routes } from "../../workers/gateway/routes.ts";

/** What is answered before a route is known. */
const unrouted: readonly string[] = ["not-found", "method-not-allowed"];

const holes = (route: Route): number => route.path.split("{").length;

/** The router prefers the more specific route. */
const patterns = routes
  .toSorted((a, b) => holes(a) - holes(b))
  .map((route) => {
    const source = route.path.replaceAll(/\{\+\w+\}/g, ".*").replaceAll(/\{\w+\}/g, "[^/]+");
    return { route, pattern: new RegExp(`^${source}$`, "s") };
  });

function routeOf(method: string, path: string): Route | null {
  const asked = method === "HEAD" ? "GET" : method;
  return patterns.find(({ route, pattern }) => route.method === asked && pattern.test(path))?.route ?? null;
}

/** Headers that say something about the answer, and are therefore part of the API. */
const isTelling = (name: string): boolean => name === "etag" || name.startsWith("synod-");

function expectFits(schema: AnySchema | undefined, value: unknown, what: string): void {
  if (schema === undefined) expect.fail(`${what} is not declared`);
  const { issues } = v.safeParse(schema, value);
  if (issues !== undefined)
    expect.fail(`${what} does not fit: ${v.summarize(issues)}\n${JSON.stringify(value).slice(0, 2000)}`);
}

/** The declared events of the streams that were opened. */
const streams = new WeakMap<Response, NonNullable<DeclaredResponse["events"]>>();

/** Streams that a test has made without a route have no declaration. */
export function expectDeclaredEvent(response: Response, event: string, data: unknown): void {
  const events = streams.get(response);
  if (events !== undefined) expectFits(events[event], data, `the event ${event}`);
}

export async function expectDeclared(method: string, url: string, response: Response): Promise<void> {
  const route = routeOf(method, partsOf(url).path);
  if (route === null) return;
  const name = `${response.status} of ${route.method} ${route.path}`;
  const type = response.headers.get("content-type");
  const hasBody = method !== "HEAD";
  if (type === "application/problem+json") {
    if (!hasBody) return;
    const problem: { readonly code: string } = await response.clone().json();
    expectFits(problemSchema, problem, name);
    expect([...codesOf(route), ...unrouted], `the problems of ${name}`).toContain(problem.code);
    return;
  }
  const declared = route.responses[response.status];
  if (declared === undefined) expect.fail(`${name} is not declared`);
  const { json, jsonType = "application/json", events, headers = [] } = declared;
  const known = headers.map((header) => header.toLowerCase());
  const undeclared = [...response.headers.keys()].filter((header) => isTelling(header) && !known.includes(header));
  expect(undeclared, `the undeclared headers of ${name}`).toEqual([]);
  if (json !== undefined && type === jsonType) {
    if (hasBody) expectFits(json, await response.clone().json(), name);
  } else if (events !== undefined) {
    expect(type, `the type of ${name}`).toBe("text/event-stream");
    streams.set(response, events);
  } else {
    expect(type, `the type of ${name}`).toBe(declared.type ?? (json === undefined ? null : jsonType));
  }
}
