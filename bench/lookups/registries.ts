/** How Synod, etcd and Consul store the same instances, and how each reads them linearizably. */
import { freshName } from "../http/loads.ts";
import { base64 } from "../servers/etcd.ts";

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  /** The expected status, unless it means success. */
  readonly status?: number;
}

export interface Instance {
  readonly instance: string;
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
}

export interface Registry {
  readonly register: (service: string, instance: Instance) => HttpRequest;
  readonly lookup: (service: string) => HttpRequest;
  /** The instances in the response to a lookup. */
  readonly instancesIn: (json: unknown) => readonly unknown[];
  /** Reads another absent id or key each time. */
  readonly undecided: HttpRequest;
  readonly time?: HttpRequest;
}

const get = (path: string): HttpRequest => ({ method: "GET", path });
const withJson = (method: string, path: string, json: object): HttpRequest => ({
  method,
  path,
  body: JSON.stringify(json),
});

export const synodRegistry: Registry = {
  register: (service, { instance, ...rest }) =>
    withJson("PUT", `/services/${service}/${instance}`, { ...rest, ttl: 86_400 }),
  lookup: (service) => get(`/services/${service}?consistency=linearizable`),
  instancesIn: (json) => (json as { instances: unknown[] }).instances,
  undecided: { ...get(`/decisions/${freshName}`), status: 404 },
  time: get("/time"),
};

/** etcd knows no services. Each instance is a key with a JSON value, and a lookup reads a prefix. */
export const etcdRegistry: Registry = {
  register: (service, one) =>
    withJson("POST", "/v3/kv/put", { key: base64(`${service}/${one.instance}`), value: base64(JSON.stringify(one)) }),
  lookup: (service) =>
    withJson("POST", "/v3/kv/range", { key: base64(`${service}/`), range_end: base64(`${service}0`) }),
  instancesIn: (json) => (json as { kvs: unknown[] }).kvs,
  undecided: withJson("POST", "/v3/kv/range", { key: freshName }),
};

export const consulRegistry: Registry = {
  register: (service, { instance, address, port, tags, meta }) =>
    withJson("PUT", "/v1/catalog/register", {
      Node: "host",
      Address: address,
      Service: { Service: service, ID: instance, Address: address, Port: port, Tags: tags, Meta: meta },
    }),
  lookup: (service) => get(`/v1/health/service/${service}?consistent&passing`),
  instancesIn: (json) => json as unknown[],
  undecided: { ...get(`/v1/kv/${freshName}?consistent`), status: 404 },
};
