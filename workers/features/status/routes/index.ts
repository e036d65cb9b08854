/** `GET /`: the name, the version and all declared routes. */
import * as v from "valibot";
import { about, fields, named, type Json } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { byPath, publicPath, type Route } from "../../../http/routing/declaration.ts";
import { route, served, type Served } from "../../../http/routing/routes.ts";
import { consistencyParameters } from "../../../replica-client/consistency.ts";
import { version } from "../../../../src/support/version.ts";

const others = {
  "/v3/…": "POST: etcd's JSON gateway, for etcd's clients",
  "/v1/…": "GET, PUT, DELETE: Consul's HTTP API, for Consul's clients",
  "/ns/{namespace}/…": "any of these routes in another namespace; without it: default",
};

/** A key of `doors` changes when its route gains a parameter. Programs may still read these keys of earlier releases. */
const formerKeys: readonly string[] = [
  "/backup?cursor=&replica=",
  "/decisions/{id}",
  "/decisions?prefix=&limit=&cursor=",
  "/elections/{name}",
  "/jobs/{id}?wait=",
  "/kv/{key}?revision=&lease=",
  "/kv/{key}?revision=&lease=&ttl=",
  "/kv?prefix=&limit=&cursor=&revision=",
  "/queues/{queue}",
  "/queues/{queue}/jobs?state=&key=&limit=&cursor=&wait=",
  "/queues/{queue}/jobs?state=&limit=&cursor=",
  "/queues/{queue}?wait=",
  "/queues?ages=&limit=&cursor=",
  "/restore/acceptors",
  "/runs/{id}?wait=",
  "/services?prefix=&limit=&cursor=",
  "/time/regions",
  "/watch?key=&prefix=&from=&to=&revision=&place=&events=&previous=",
  "/workflows/{workflow}/runs?state=&limit=&cursor=",
];

const indexSchema = named(
  "Index",
  fields({
    name: v.string(),
    version: v.string(),
    routes: v.array(fields({ id: v.string(), method: v.string(), path: v.string(), about: v.string() })),
    doors: about(
      "An older form of the list of routes, grouped by path. Use `routes` instead",
      v.record(v.string(), v.string()),
    ),
  }),
);

const indexRoute = route({
  id: "getIndex",
  method: "GET",
  path: "/",
  about: "show Synod's version, and list all routes",
  permission: "any-token",
  responses: { 200: { about: "Name, version and routes", json: indexSchema } },
  example: {
    url: "/",
    status: 200,
    response: {
      name: "synod",
      version,
      routes: [{ id: "getKey", method: "GET", path: "/kv/{key}", about: "read a value" }],
      doors: { "/kv/{key}?revision=&lease=&ttl=": "GET: read a value" },
    },
  },
});

/** The path with its query parameters, except the consistency parameters that every read has. */
function addressOf(routes: readonly Route[]): string {
  const names = routes
    .flatMap(({ parameters }) => parameters.filter((one) => !consistencyParameters.includes(one)))
    .map(({ name }) => `${name}=`);
  const query = [...new Set(names)].join("&");
  return `${publicPath(routes[0]?.path ?? "")}${query === "" ? "" : `?${query}`}`;
}

const withoutQuery = (address: string): string => address.replace(/\?.*/, "");

function indexOf(all: readonly Route[]): Json<typeof indexSchema> {
  const routes = all.map(({ id, method, path, about }) => ({ id, method, path: publicPath(path), about }));
  const listed = [...byPath(all.filter((one) => one !== indexRoute)).values()].flatMap((same) => {
    const description = same.map(({ method, about }) => `${method}: ${about}`).join(". ");
    const address = addressOf(same);
    const former = formerKeys.filter((key) => withoutQuery(key) === withoutQuery(address));
    return [address, ...former].map((key) => [key, description] as const);
  });
  return { name: "synod", version, routes, doors: { ...Object.fromEntries(listed), ...others } };
}

/** @param routes returns all routes, this one included. */
export const indexServed = (routes: () => readonly Route[]): Served =>
  served(indexRoute, () => jsonResponse(indexOf(routes()), 200, { "cache-control": "no-store", vary: "Accept" }));
