/** Reads the secret of a request, and compares it with the root token. Pure. */
import { base64url, bytesOfBase64, textOf } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { Problem } from "../responses/problems.ts";
import { sameSecret } from "./secrets.ts";

export const subprotocol = "synod";

export const subprotocolsIn = (headers: Headers): readonly string[] =>
  (headers.get("sec-websocket-protocol") ?? "").split(",").map((one) => one.trim());

const challenge = { headers: { "www-authenticate": 'Bearer realm="synod"' } };

export const unauthorized = (detail: string): Problem => new Problem("unauthorized", detail, challenge);

/** The error for a secret that has the form of a stored API token, but is unknown, revoked or expired. */
export class EndedToken extends Problem {
  constructor(detail: string) {
    super("unauthorized", detail, challenge);
  }
}

export const tokenNotSet = (): Problem =>
  new Problem(
    "token-not-set",
    "this deployment has no token: deploy it with `--secrets-file`, or run `npx wrangler secret put SYNOD_TOKEN`. " +
      "For `wrangler dev`, write SYNOD_TOKEN=... into .dev.vars. " +
      "A project with cloudflare.config.ts must also declare it in env: SYNOD_TOKEN: bindings.secret()",
  );

/** @param elsewhere reads the secret from another place that the route allows. */
export const secretIn = (headers: Headers, elsewhere: () => string | null): string | null =>
  /^Bearer +(\S+) *$/i.exec(headers.get("authorization") ?? "")?.[1] ??
  elsewhere() ??
  subprotocolApiToken(headers) ??
  null;

const isTooShort = (rootToken: string): boolean => rootToken.length < limits.tokens.rootTokenCharacters;

const isSecret = (given: string, expected = ""): boolean => !isTooShort(expected) && sameSecret(given, expected);

const rootVariables = ["SYNOD_TOKEN", "SYNOD_TOKEN_NEXT"] as const;
type RootTokens = Readonly<Partial<Record<(typeof rootVariables)[number], string>>>;

/** Compares with the root token, which is a variable. So it works even if most regions are down (SPEC Z12). */
export const isRootSecret = (given: string, env: RootTokens): boolean =>
  isSecret(given, env.SYNOD_TOKEN) || isSecret(given, env.SYNOD_TOKEN_NEXT);

/** The reason for refusing a secret that is no token. It must not tell whether the secret equals a short root token. */
export function wrongTokenDetail(given: string, env: RootTokens): string {
  const short = rootVariables.find((name) => env[name] && isTooShort(env[name]));
  if (short === undefined || !isTooShort(given)) return "the token is wrong";
  const cause = `the server's ${short} has fewer than ${limits.tokens.rootTokenCharacters} characters, so it is not accepted`;
  return `${cause}. Replace it with the output of openssl rand -hex 32`;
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
  const bytes = bytesOfBase64(encoded, base64url);
  return bytes === null ? undefined : (textOf(bytes) ?? undefined);
}

export const needsRoot = (): Problem => new Problem("forbidden", "only the root token may use this route");
