/** An OpenID Connect issuer on loopback: discovery, keys, and the endpoint at which GitHub Actions hands out a JWT. */
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { exportJWK, generateKeyPair, SignJWT, type CryptoKey } from "jose";
import type { Certificate } from "./certificates.ts";
import { served } from "./served.ts";

export class Issuer {
  url = "";
  stop = async (): Promise<void> => undefined;
  readonly publicKey: CryptoKey;
  readonly #privateKey: CryptoKey;
  keyId = "first";
  status = 200;
  /** The statuses of the next responses, before `status` applies again. */
  nextStatuses: number[] = [];
  /** Replaces fields of the discovery document. */
  discovery: object = {};
  /** The claims of the JWT that `/actions` hands out. */
  jobClaims: object = { sub: "repo:shop", repository_id: "42" };
  /** The paths of all requests. */
  requests: string[] = [];

  private constructor(publicKey: CryptoKey, privateKey: CryptoKey) {
    this.publicKey = publicKey;
    this.#privateKey = privateKey;
  }

  /** @param certificate makes the issuer use HTTPS. */
  static async start(certificate?: Certificate): Promise<Issuer> {
    const { publicKey, privateKey } = await generateKeyPair("RS256");
    const issuer = new Issuer(publicKey, privateKey);
    const listener: RequestListener = (request, response) => {
      // As behind a firewall that refuses clients without a name.
      const status = request.headers["user-agent"] === undefined ? 403 : (issuer.nextStatuses.shift() ?? issuer.status);
      void issuer.#answer(request).then((json) => response.writeHead(status).end(JSON.stringify(json)));
    };
    const server = certificate === undefined ? createServer(listener) : createHttpsServer(certificate, listener);
    return Object.assign(issuer, await served(server));
  }

  reset(): void {
    Object.assign(this, { keyId: "first", status: 200, discovery: {}, requests: [] });
  }

  /** @param now in ms since 1970. The JWT expires five minutes later. */
  async sign(claims: object, now: number = Date.now()): Promise<string> {
    return new SignJWT({ iss: this.url, exp: Math.floor(now / 1000) + 300, ...claims })
      .setProtectedHeader({ alg: "RS256", kid: this.keyId })
      .sign(this.#privateKey);
  }

  async #answer({ url = "", headers }: IncomingMessage): Promise<object> {
    const { pathname, searchParams } = new URL(url, this.url);
    this.requests.push(pathname);
    if (pathname === "/keys") return { keys: [{ ...(await exportJWK(this.publicKey)), kid: this.keyId }] };
    if (pathname !== "/actions") return { issuer: this.url, jwks_uri: `${this.url}/keys`, ...this.discovery };
    if (headers.authorization !== "Bearer of-the-runner") return {};
    return { value: await this.sign({ aud: searchParams.get("audience"), ...this.jobClaims }) };
  }
}
