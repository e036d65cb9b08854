/**
 * Authentication: a request needs the deployment's API token, unless a launcher that listens on loopback only has set
 * SYNOD_OPEN.
 */
import { bytesOfBase64, textOf } from "../../../src/support/bytes.ts";
import type { Bindings } from "../../bindings.ts";
import { Problem } from "../responses/problems.ts";
import { sameSecret } from "./secrets.ts";

/** The WebSocket subprotocol of this API. */
export const subprotocol = "synod";

export const subprotocolsIn = (headers: Headers): readonly string[] =>
  (headers.get("sec-websocket-protocol") ?? "").split(",").map((one) => one.trim());

const challenge = { "www-authenticate": 'Bearer realm="synod"' };

/**
 * @param elsewhere reads the API token from another place that the route allows.
 * @throws {Problem} if the request is not authorized.
 */
export function authenticate(headers: Headers, env: Bindings, elsewhere: () => string | null): void {
  if (env.SYNOD_OPEN === "true") return;
  const token = env.SYNOD_TOKEN;
  if (token === undefined || token === "") {
    throw new Problem(
      "token-not-set",
      "this deployment has no token: set one with `npx wrangler secret put SYNOD_TOKEN`, or for `wrangler dev` write SYNOD_TOKEN=... into .dev.vars",
    );
  }
  const given =
    /^Bearer +(\S+) *$/i.exec(headers.get("authorization") ?? "")?.[1] ?? elsewhere() ?? subprotocolApiToken(headers);
  if (given === undefined) {
    throw new Problem("unauthorized", "send the header Authorization: Bearer <token>", { headers: challenge });
  }
  if (!sameSecret(given, token)) {
    throw new Problem("unauthorized", "the token is wrong", { headers: challenge });
  }
}

/**
 * A web page cannot set headers on its WebSocket, only subprotocols: `new WebSocket(url, ["synod", "bearer.<token>"])`.
 * An API token with characters that a subprotocol must not contain is sent as `bearer-base64url.<token>`.
 */
function subprotocolApiToken(headers: Headers): string | undefined {
  if (headers.get("upgrade")?.toLowerCase() !== "websocket") return undefined;
  const [first, second, ...more] = subprotocolsIn(headers);
  if (first !== subprotocol || more.length > 0) return undefined;
  const encoded = /^bearer-base64url\.([\w-]+)$/.exec(second ?? "")?.[1];
  if (encoded === undefined) return /^bearer\.(\S+)$/.exec(second ?? "")?.[1];
  const bytes = bytesOfBase64(
    encoded
      .replaceAll("-", "+")
      .replaceAll("_", "/")
      .padEnd(Math.ceil(encoded.length / 4) * 4, "="),
  );
  return bytes === null ? undefined : (textOf(bytes) ?? undefined);
}
