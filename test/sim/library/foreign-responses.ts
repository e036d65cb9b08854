/** Responses that are not Synod's: those of proxies, and those of another server at Synod's address. */
import type { RandomStream } from "../../support/random-stream.ts";
import type { Head } from "./exchange.ts";

export type WholeResponse = readonly [head: Head, text: string];

const response = (status: number, type: string, text: string, more: Record<string, string> = {}): WholeResponse => [
  { status, headers: new Headers({ "content-type": type, ...more }) },
  text,
];

export function proxyError(rng: RandomStream): WholeResponse {
  const status = rng.pick([404, 429, 500, 500, 502, 503, 504, 522]);
  // The library must obey the header with 429 and 503. With its other errors, Cloudflare asks for up to two minutes.
  const retryAfter = status === 429 || status === 503 ? "1" : "120";
  const page = `<html><body><h1>Error ${status}</h1></body></html>`;
  return response(status, "text/html", page, { "retry-after": retryAfter });
}

export const foreignSuccess = (rng: RandomStream): WholeResponse =>
  rng.pick([
    response(200, "application/json", "{}"),
    response(200, "application/json", '{"ok":true}'),
    response(200, "application/json", "[]"),
    response(200, "application/json", "null"),
    response(200, "text/html", "<html><body>Please sign in</body></html>"),
    response(200, "text/plain", ""),
  ]);
