/**
 * Keeps generated requests from naming a host. Synod calls the targets of health checks, pushes and JWT issuers.
 * `confined` points each such field at the driver's own listener. `assertConfined` checks the encoded request again.
 */
import { isRecord } from "./fields.ts";
import type { Request } from "./http.ts";
import { jsonOf } from "./routes.ts";

const host = "127.0.0.1";

/** @param port of the driver's listener. The generated text of a URL survives as its path. */
export function confined(value: unknown, port: number, key = ""): unknown {
  if (value === undefined || value === null) return value;
  if (/^(url|jwksUrl|issuer|http)$/i.test(key))
    return `http://${host}:${port}/${typeof value === "string" ? value.replaceAll("/", "") : ""}`;
  if (/^(tcp|udp|grpc|h2ping)$/i.test(key)) return `${host}:${port}`;
  if (/^port$/i.test(key)) return port;
  if (/^(address|addresses|host)$/i.test(key)) return Array.isArray(value) ? value.map(() => host) : host;

  if (Array.isArray(value)) return value.map((item) => confined(item, port));
  if (isRecord(value))
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, confined(one, port, name)]));
  return typeof value === "string" ? value.replaceAll(/:\/+/g, ":/") : value;
}

/** This pattern is wider than those of `confined`. So a new field for a host stops the driver until `confined` knows it. */
const mayNameHost = /url|uri$|host|addr|endpoint|server|issuer|^(https?|tcp|udp|grpc|h2ping)$/i;

/** @throws {Error} if the request names anything but the driver's listener. */
export function assertConfined({ target, body = "" }: Request, port: number): void {
  const isOwn = (text: string): boolean =>
    text === host || text === `${host}:${port}` || text.startsWith(`http://${host}:${port}/`);
  const visit = (value: unknown, key: string): void => {
    if (Array.isArray(value)) for (const item of value) visit(item, key);
    else if (isRecord(value)) for (const [name, one] of Object.entries(value)) visit(one, name);
    else if (value !== null && value !== undefined) {
      const text = typeof value === "string" ? value : JSON.stringify(value);
      const isForeign = /^port$/i.test(key)
        ? value !== port
        : (mayNameHost.test(key) || text.includes("://")) && !isOwn(text);
      if (isForeign)
        throw new Error(`the request was not sent, because its field "${key}" may name a host: ${text.slice(0, 100)}`);
    }
  };

  for (const [key, value] of new URL(target, `http://${host}`).searchParams) visit(value, key);
  for (const line of body.split("\n")) visit(jsonOf(line), "");
}
