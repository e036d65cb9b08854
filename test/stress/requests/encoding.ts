/** Encodes a draft as a request that names no foreign host, and that cannot end the run by legitimate means. Pure. */
import { isRecord, withValue, type Draft } from "./fields.ts";
import type { Request } from "./http.ts";
import { assertConfined, confined } from "./loopback.ts";
import type { Route } from "./routes.ts";

export interface Sender {
  readonly namespace: string;
  readonly secret: string;
  /** The port of the driver's listener. */
  readonly port: number;
}

/** These routes close, replace or restart a whole namespace. They get one in which no valid request runs. */
const actsOnNamespace = /^(?!GET)\w+ \/(moves|quota|restore|regions|doctor|namespaces)/;

const alwaysWaits = /\/v3\/(watch|lock\/lock|election\/(campaign|observe))$/;

const textOf = (value: unknown): string => (typeof value === "string" ? value : (JSON.stringify(value) ?? ""));

/** Half of a surrogate pair becomes three bytes that are no valid UTF-8. */
const escaped = (value: unknown): string =>
  textOf(value)
    .split(/\p{Cs}/u)
    .map(encodeURIComponent)
    .join("%ED%A0%80");

/** An empty segment, or one of dots, would lead to another route. */
const segmentOf = (value: unknown): string => escaped(value).replace(/^\.{0,2}$/, "a");

/** etcd's API has its bytes in base64. */
const withBase64 = (key: string, value: unknown): unknown =>
  typeof value === "string" && /^(key|range_end|value|name)$/.test(key) ? Buffer.from(value).toString("base64") : value;

function bodyOf({ name, type }: Route, body: unknown): string {
  if (name.includes(" /v3/")) return JSON.stringify(body, withBase64);
  if (type === "application/json") return JSON.stringify(body);
  if (type === "application/x-ndjson" && Array.isArray(body))
    return body.map((line) => `${JSON.stringify(line)}\n`).join("");
  return textOf(body);
}

export function requestOf(route: Route, generated: Draft, { namespace, secret, port }: Sender): Request {
  const [method = "", template = ""] = route.name.split(" ");
  // A change of the regions applies only to the current epoch, which is 0.
  const staysInRegions = route.name === "POST /regions" && isRecord(generated.body) && generated.body["epoch"] === 0;
  const { path, query, header, body } = confined(
    staysInRegions ? withValue(generated, ["body", "epoch"], 1000) : generated,
    port,
  ) as Draft;

  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values].flat().flatMap((value) => (value === undefined ? [] : [`${name}=${escaped(value)}`])),
  );
  const target = [
    `/ns/${actsOnNamespace.test(route.name) ? `spare-${namespace}` : namespace}`,
    template.replaceAll(/\{(\w+)\}/g, (_, name: string) => segmentOf(path[name])),
    pairs.length > 0 ? `?${pairs.join("&")}` : "",
  ].join("");

  const given = Object.entries(header).filter(([, value]) => value !== undefined);
  const headers = {
    ...Object.fromEntries(given.map(([name, value]) => [name, textOf(value).replaceAll(/\p{Cc}/gu, "")])),
    ...(body !== undefined && { "content-type": route.type }),
    authorization: `Bearer ${secret}`,
  };

  const waits =
    alwaysWaits.test(template) ||
    /[?&](wait|index|since)=/.test(target) ||
    JSON.stringify(body ?? "").includes('"wait":');
  const request = { method, target, headers, waits, ...(body !== undefined && { body: bodyOf(route, body) }) };
  assertConfined(request, port);
  return request;
}
