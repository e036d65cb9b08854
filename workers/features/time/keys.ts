/**
 * The Ed25519 key that signs time responses, imported once per isolate. `/time/keys` serves its public half. A
 * deployment stores the key as a secret. A local server creates a temporary one, and then reports `ephemeral: true`.
 */
import { base64url, bytesOfBase64, utf8 } from "../../../src/support/bytes.ts";
import type { Bindings } from "../../bindings.ts";
import { Problem } from "../../http/responses/problems.ts";

export interface TimeKey {
  /** The key's id: the hash of the public key's JSON form (RFC 7638). */
  readonly kid: string;
  /** The public key: 32 bytes in base64url, as in JSON Web Keys. */
  readonly x: string;
  /** @returns the signature in base64. */
  sign(bytes: Uint8Array): Promise<string>;
}

type KeyEnv = Pick<Bindings, "SYNOD_TIME_KEY" | "SYNOD_TIME_KEY_EPHEMERAL" | "SYNOD_TIME_KEY_GENERATE">;

/** The last imported key. Not a promise, because a Worker's request must not wait for another request's I/O. */
let known: { readonly secret: string; readonly key: TimeKey } | null = null;

const isGenerated = (env: KeyEnv): boolean => !env.SYNOD_TIME_KEY && env.SYNOD_TIME_KEY_GENERATE === "true";

export const isEphemeral = (env: KeyEnv): boolean => env.SYNOD_TIME_KEY_EPHEMERAL === "true" || isGenerated(env);

let generated: string | null = null;

async function generatedSecret(): Promise<string> {
  if (generated !== null) return generated;
  const { privateKey } = (await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"])) as {
    readonly privateKey: CryptoKey;
  };
  const pkcs8 = (await crypto.subtle.exportKey("pkcs8", privateKey)) as ArrayBuffer;
  // A concurrent request may have finished first, and may have signed with its key.
  generated ??= new Uint8Array(pkcs8).toBase64();
  return generated;
}

/** @throws {Problem} if the key is missing or invalid. */
export async function timeKeyOf(env: KeyEnv): Promise<TimeKey> {
  const secret = isGenerated(env) ? await generatedSecret() : env.SYNOD_TIME_KEY;
  if (secret === undefined || secret === "") {
    throw new Problem(
      "time-key-not-set",
      "make a key with `openssl genpkey -algorithm ed25519 -outform DER | base64 -w0` and set it with `npx wrangler secret put SYNOD_TIME_KEY`",
    );
  }
  if (known?.secret !== secret) known = { secret, key: await imported(secret) };
  return known.key;
}

async function imported(secret: string): Promise<TimeKey> {
  const bytes = bytesOfBase64(secret.trim());
  const pair = bytes === null ? null : await pairOf(bytes);
  if (pair === null) {
    throw new Problem("misconfigured", "SYNOD_TIME_KEY must be an Ed25519 private key, PKCS #8 (DER) in base64");
  }
  const { signing, x } = pair;
  const thumbprint = await crypto.subtle.digest("SHA-256", utf8(`{"crv":"Ed25519","kty":"OKP","x":"${x}"}`));
  return {
    kid: new Uint8Array(thumbprint).toBase64(base64url),
    x,
    async sign(message) {
      return new Uint8Array(await crypto.subtle.sign("Ed25519", signing, message)).toBase64();
    },
  };
}

async function pairOf(pkcs8: Uint8Array<ArrayBuffer>) {
  try {
    // Imported twice: once to export the public half, and once as a key that cannot be exported.
    const readable = await crypto.subtle.importKey("pkcs8", pkcs8, "Ed25519", true, ["sign"]);
    const form = await crypto.subtle.exportKey("jwk", readable);
    const signing = await crypto.subtle.importKey("pkcs8", pkcs8, "Ed25519", false, ["sign"]);
    return "x" in form && typeof form.x === "string" ? { signing, x: form.x } : null;
  } catch {
    return null;
  }
}

/** `/time/keys`: a JSON Web Key Set (RFC 7517). */
export const keySetOf = ({ kid, x }: TimeKey, env: KeyEnv) => ({
  keys: [{ kid, kty: "OKP", crv: "Ed25519", use: "sig", x }],
  ephemeral: isEphemeral(env),
});
