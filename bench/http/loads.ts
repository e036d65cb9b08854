/**
 * Builds the HTTP requests of each load. All systems get the same keys, values and order, each in its own API. Requests
 * have only the headers that the server needs. Pure.
 */
import type { Api } from "../../test/support/measuring/system.ts";
import { base64 } from "../servers/etcd.ts";

export const keyCount = 1_000;
export const valueBytes = 100;
export const putsPerRequest = 100;
/** The connections divide evenly among three gateways. */
export const manyConnections = 63;
/** Every nth request of the mixed load is a put. */
const mixedEvery = 10;
/** The distance between consecutive keys. It is coprime to the number of keys, so all keys are used. */
const stride = 7;

export const loads = {
  decisions: "decisions",
  "random-ids": "decisions with random ids",
  puts: "puts",
  linearizable: "linearizable gets",
  local: "local gets",
  mixed: "90 % linearizable gets, 10 % puts",
  batch: `puts in batches of ${putsPerRequest}`,
  pipeline: "puts in a pipeline (etcd: in batches)",
} as const;

export type Load = keyof typeof loads;
/** The loads that wrk can send. */
type HttpLoad = Exclude<Load, "pipeline">;

export function requestsOf(load: HttpLoad, language: Api): readonly string[] {
  const count = load === "batch" ? keyCount / putsPerRequest : keyCount;
  return Array.from({ length: count }, (_, index) => requestOf(load, language, index));
}

function requestOf(load: HttpLoad, language: Api, index: number): string {
  const key = keyOf((index * stride) % keyCount);
  if (load === "decisions") return decision(language, freshName, valueOf(key));
  if (load === "random-ids") return decision(language, randomName, valueOf(key));
  if (load === "batch") return batch(language, index * putsPerRequest);
  if (load === "puts" || (load === "mixed" && index % mixedEvery === 0)) return put(language, key);
  return get(language, key, load === "local");
}

export const keyOf = (index: number): string => `bench-${String(index).padStart(6, "0")}`;
export const valueOf = (key: string): string => key.padEnd(valueBytes, ".");

const etcdPut = (key: string): object => ({ key: base64(key), value: base64(valueOf(key)) });

function put(language: Api, key: string): string {
  if (language === "synod") return http("PUT", `/kv/${key}`, valueOf(key));
  return http("POST", "/v3/kv/put", JSON.stringify(etcdPut(key)));
}

/** wrk replaces this text in each request with 16 hexadecimal digits that it has not used before. They are valid base64. */
export const freshName = "FRESHNAMEOF16HEX";
/** The same, but the names are scattered instead of rising, so that they fall on different pages of a database. */
export const randomName = "RANDOMNAMEOF16HX";

/** etcd's counterpart of a decision creates a key if it is absent, and otherwise reads it. @param key in base64. */
export const createIfAbsent = (key: string, value: string): object => ({
  compare: [{ key, target: "CREATE", create_revision: 0 }],
  success: [{ request_put: { key, value: base64(value) } }],
  failure: [{ request_range: { key } }],
});

function decision(language: Api, id: string, value: string): string {
  if (language === "synod") return http("PUT", `/decisions/${id}`, value);
  return http("POST", "/v3/kv/txn", JSON.stringify(createIfAbsent(id, value)));
}

function get(language: Api, key: string, local: boolean): string {
  if (language === "synod") return http("GET", `/kv/${key}${local ? "?consistency=local" : ""}`);
  const range = { key: base64(key), ...(local && { serializable: true }) };
  return http("POST", "/v3/kv/range", JSON.stringify(range));
}

function batch(language: Api, first: number): string {
  const keys = Array.from({ length: putsPerRequest }, (_, index) => keyOf((first + index) % keyCount));
  if (language === "synod") {
    const operations = keys.map((key) => ({ put: { key, value: valueOf(key) } }));
    return http("POST", "/batch", JSON.stringify({ operations }));
  }
  return http("POST", "/v3/kv/txn", JSON.stringify({ success: keys.map((key) => ({ request_put: etcdPut(key) })) }));
}

/** All of it is ASCII, so characters are bytes. */
export function http(method: string, path: string, body?: string): string {
  const length = body === undefined ? "" : `Content-Length: ${body.length}\r\n`;
  return `${method} ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n${length}\r\n${body ?? ""}`;
}
