/** Declares routes, and binds them to handlers whose types follow from the declarations (`declaration.ts`). */
import type { Bindings } from "../../bindings.ts";
import type { RequestContext } from "../../context.ts";
import { noBody, type RequestBody } from "../bodies/bodies.ts";
import type { AnySchema, Json } from "../bodies/schemas.ts";
import type { Problem } from "../responses/problems.ts";
import type { JsonResponse, OtherResponse } from "../responses/responses.ts";
import { publicPath, type Declaration, type Route } from "./declaration.ts";
import type { Parameter } from "./parameters.ts";
import type { Query } from "./query.ts";
import { refusedHeaders } from "./request-headers.ts";
import type { Segment } from "./segments.ts";
import type { Need } from "../../../src/tokens/needs.ts";

type NamesIn<Path> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? (Name extends `+${infer Plain}` ? Plain : Name) | NamesIn<Rest>
  : never;

/** Makes the compiler require a parser in `segments` for each `{name}` in the path. */
type SegmentsOf<Path> = [NamesIn<Path>] extends [never]
  ? unknown
  : { readonly segments: Readonly<Record<NamesIn<Path>, unknown>> };

/** Gives `counts` the type of the route's body. */
type Counted<Body> = { readonly body?: RequestBody<Body>; readonly counts?: (call: { readonly body: Body }) => number };

const none: readonly Parameter<unknown>[] = [];

/**
 * @param needsOf computes the permissions that a request needs besides `permission`. It reads no stored data. For a
 * limited API token it runs before the handler. For the root token it runs only if the audit log needs its result.
 * @param itemsOf computes the permissions of each item, if items are refused one by one. The handler gets `refusals`.
 */
export function route<const Declared extends Declaration, Body>(
  declared: Declared & SegmentsOf<Declared["path"]> & Counted<Body>,
  needsOf?: (call: Call<NoInfer<Declared>>) => readonly Need[],
  itemsOf?: (call: Call<NoInfer<Declared>>) => readonly (readonly Need[])[],
): Route<Declared> {
  const { method, path, headers = [], changesNothing = method === "GET", parameters = none } = declared;
  const refused = refusedHeaders(`${method} ${publicPath(path)}`, headers, changesNothing);
  return { ...(method !== "GET" && { body: noBody }), ...declared, parameters, refused, needsOf, itemsOf };
}

/** Caches the result of `parse`, so that a route's `needsOf` and its handler parse the body only once. */
export function oncePerBody<Body extends object, Parsed>(
  parse: (body: Body, context: RequestContext) => Parsed,
): (call: { readonly body: Body; readonly context: RequestContext }) => Parsed {
  const known = new WeakMap<Body, Parsed>();
  return ({ body, context }) => known.getOrInsertComputed(body, () => parse(body, context));
}

/** A request that the dispatcher has parsed by its declaration. */
export interface Call<Declared = unknown> {
  /** Use only the request's headers and signal: its body has already been read. */
  readonly request: Request;
  readonly params: Declared extends { readonly segments: infer Segments }
    ? { readonly [Name in keyof Segments]: Segments[Name] extends Segment<infer T> ? T : never }
    : unknown;
  readonly query: Query;
  readonly checked: Declared extends { readonly precheck: (...parts: never) => infer T } ? T : unknown;
  readonly body: Declared extends { readonly body: RequestBody<infer T> } ? T : unknown;
  readonly context: RequestContext;
  /** The refusal of each item of the route's `itemsOf`. Null or absent: the item is permitted. */
  readonly refusals: readonly (Problem | null)[];
  readonly env: Bindings;
  /** This machine's clock when the request arrived, read before any other work. */
  readonly arrived: number;
}

type JsonIn<Declared> = Declared extends { readonly json: infer Schema extends AnySchema } ? Json<Schema> : never;
type OtherIn<Declared> = Declared extends { readonly json: unknown; readonly type?: never } ? never : OtherResponse;

export type ResponseOf<Declared extends Declaration> =
  | JsonResponse<JsonIn<Declared["responses"][keyof Declared["responses"]]>, keyof Declared["responses"]>
  | OtherIn<Declared["responses"][keyof Declared["responses"]]>;

export type Responds<Declared extends Declaration> = Promise<ResponseOf<Declared>>;

export interface Served {
  readonly route: Route;
  readonly handler: (call: Call) => Promise<Response> | Response;
}

export const served = <Declared extends Route>(
  declared: Declared,
  handler: (call: Call<NoInfer<Declared>>) => Responds<NoInfer<Declared>> | ResponseOf<NoInfer<Declared>>,
): Served => ({ route: declared, handler: handler as Served["handler"] });
