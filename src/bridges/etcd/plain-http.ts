/**
 * Serves what etcd offers beside gRPC on the same port, over HTTP/1 and HTTP/2: `/version`, the probes, and the JSON
 * gateway below `/v3`, which is passed to Synod. Upholds I3.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { pipeline, type Writable } from "node:stream";
import { tokenFor } from "./dispatch.ts";
import { failing } from "./errors.ts";
import { etcdVersion, membersAt } from "./services.ts";
import type { Upstream } from "./upstream.ts";

type Request = IncomingMessage | Http2ServerRequest;
type Response = Writable & { writeHead(status: number, headers: Record<string, string>): unknown };

export interface PlainOptions {
  readonly upstream: Upstream;
  /** The API token of clients that send none. */
  readonly token: string | undefined;
  readonly clientUrls: (authority: string) => readonly string[];
}

/** The headers that Synod reads. Others, such as those that name a client's address, must not come from a client. */
const isPassedOn = (name: string): boolean => /^(content-|if-|synod-|idempotency-key$)/.test(name);

export async function servePlain(
  request: Request,
  response: ServerResponse | Http2ServerResponse,
  options: PlainOptions,
): Promise<void> {
  const { upstream, clientUrls } = options;
  const { headers, url = "" } = request;
  const [path = "", query] = url.split("?");
  const token = tokenFor(headers.authorization, options.token);
  // Any web page can send requests to a loopback port, and they would get the permissions of the bridge's token.
  if (headers.origin !== undefined) return send(response, 403, "Web pages must send their requests to Synod itself.\n");
  if (path === "/version") return send(response, 200, { etcdserver: etcdVersion, etcdcluster: "3.5.0" });
  if (/^\/livez(\/serializable_read)?$/.test(path)) return send(response, 200, "ok\n");
  if (path === "/health") {
    const isLocal = new URLSearchParams(query).get("serializable") === "true";
    const isHealthy = (await upstream.probe(isLocal ? "/readyz/serializable_read" : "/readyz", token)) === 200;
    return send(response, isHealthy ? 200 : 503, { health: String(isHealthy) });
  }
  if (/^\/readyz(\/\w+)?$/.test(path)) {
    const status = await upstream.probe(path, token);
    if (status === 200) return send(response, 200, "ok\n");
    const cause = status === null ? "Synod cannot be reached" : `Synod responds with status ${status}`;
    return send(response, status === 404 ? 404 : 503, `${cause}\n`);
  }
  const [, name] = /^\/v3(?:beta|alpha)?\/([a-z/-]+)$/.exec(path) ?? [];
  if (name === undefined) return send(response, 404, "Not Found\n");
  if (request.method !== "POST") return send(response, 405, "Method Not Allowed\n");
  if (name !== "cluster/member/list")
    return relay(request, response, upstream, name, name === "auth/authenticate" ? undefined : token);
  const list = await upstream.call<object>(name, {}, { token: undefined, onlyReads: true }).catch(() => null);
  if (list === null) return sendTimeout(response);
  send(response, 200, membersAt(list, clientUrls(String(headers[":authority"] ?? headers.host))));
}

function relay(request: Request, response: Response, upstream: Upstream, name: string, token?: string): void {
  const passed = Object.fromEntries(Object.entries(request.headers).filter(([header]) => isPassedOn(header)));
  const sent = upstream.relay(name, token, passed);
  let hasResponse = false;
  sent.on("response", (answer) => {
    hasResponse = true;
    const kept = Object.entries(answer.headers).filter(([header]) => /^(content-|retry-after|www-auth)/.test(header));
    response.writeHead(answer.statusCode ?? 502, Object.fromEntries(kept) as Record<string, string>);
    pipeline(answer, response, () => undefined);
  });
  sent.on("error", () => {
    if (!hasResponse) sendTimeout(response);
    hasResponse = true;
  });
  response.on("close", () => sent.destroy());
  request.pipe(sent);
}

function sendTimeout(response: Response): void {
  const { code, message } = failing.timedOut();
  send(response, 503, { error: message, message, code });
}

function send(response: Response, status: number, body: string | object): void {
  const isText = typeof body === "string";
  const type = isText ? "text/plain; charset=utf-8" : "application/json";
  response.writeHead(status, { "content-type": type, "cache-control": "no-store" });
  response.end(isText ? body : JSON.stringify(body));
}
