/** Verifies that a push comes from Synod, by its signature as the Standard Webhooks specification defines it. */
import { invalid } from "../error.ts";

/** How far a push's timestamp may be from this machine's clock. An older push may be a replay. */
const toleranceSeconds = 300;
/** The shortest secret that the specification allows. */
const leastSecretBytes = 24;
/** Far above the largest push. A body is read before it is known who has sent it. */
const mostBodyBytes = 4 * 1024 * 1024;

type Binary = Uint8Array<ArrayBuffer>;

/**
 * One secret, or a list of secrets while you change to a new one. You can pass environment variables that may be unset,
 * because `serve` ignores undefined and empty entries. At least one secret must be set.
 */
export type Secrets = string | undefined | readonly (string | undefined)[];

/** Decodes the secrets, and skips those that are unset. @throws {SynodError} if one is malformed or none is set. */
export function keysOf(secrets: Secrets): readonly Binary[] {
  const given = [secrets].flat().filter((secret) => (secret ?? "") !== "");
  const advice = "create one with `echo whsec_$(openssl rand -base64 32)`, and set it as the queue's push.secret too";
  const inBuild = "If only a build lacks the secret, pass the options as a function: () => ({ secret, synod })";
  if (given.length === 0) throw invalid(`serve: the option secret is missing or empty: ${advice}. ${inBuild}`);
  return given.map((secret) => {
    const key = typeof secret === "string" ? fromBase64(secret.trim().replace(/^whsec_/, "")) : null;
    if (key !== null && key.length >= leastSecretBytes) return key;
    throw invalid(`serve: a secret must be whsec_ and at least ${leastSecretBytes} bytes in base64: ${advice}`);
  });
}

/** @returns the body of a request that is signed with one of the keys, or else the response that refuses it. */
export async function verifiedBody(request: Request, keys: readonly Binary[]): Promise<string | Response> {
  const [id, timestamp, signatures] = ["id", "timestamp", "signature"].map((name) =>
    request.headers.get(`webhook-${name}`),
  );
  if (!id || !timestamp || !signatures) return refusal("the request is not signed: set the queue's push.secret");
  if (!/^\d+$/.test(timestamp) || Math.abs(Date.now() / 1000 - Number(timestamp)) > toleranceSeconds) {
    return refusal(`webhook-timestamp is not within ${toleranceSeconds} s of the handler's clock`);
  }
  const prefix = Uint8Array.from(new TextEncoder().encode(`${id}.${timestamp}.`));
  const signed = await withBody(prefix, request);
  if (signed === null) return new Response(`the body has more than ${mostBodyBytes} bytes`, { status: 413 });
  const offered = signatures.split(" ").flatMap((one) => (one.startsWith("v1,") && fromBase64(one.slice(3))) || []);
  for (const key of keys) {
    const imported = await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
    const expected = new Uint8Array(await crypto.subtle.sign("HMAC", imported, signed));
    if (offered.some((one) => isEqual(one, expected))) return new TextDecoder().decode(signed.subarray(prefix.length));
  }
  return refusal("the signature is wrong: the queue's push.secret is not among the handler's secrets");
}

/** With 401 the job waits, and the attempt does not count. The queue shows the message as `pushBackoff`. */
const refusal = (message: string): Response => new Response(message, { status: 401 });

/** Appends the request's body to `prefix`. @returns null if the body is too large. */
async function withBody(prefix: Binary, request: Request): Promise<Binary | null> {
  if (request.bodyUsed) throw invalid("serve: the request's body was already read: pass the request on unread");
  const reader = request.body?.getReader();
  const chunks = [prefix];
  for (let size = 0, chunk; (chunk = (await reader?.read())?.value as Binary | undefined) !== undefined;) {
    size += chunk.length;
    if (size > mostBodyBytes) {
      await reader?.cancel();
      return null;
    }
    chunks.push(chunk);
  }
  return new Uint8Array(await new Blob(chunks).arrayBuffer());
}

/** Takes the same time wherever the bytes differ, so that the time does not reveal a part of the right signature. */
const isEqual = (offered: Binary, expected: Binary): boolean =>
  offered.length === expected.length &&
  expected.reduce((bits, byte, at) => bits | (byte ^ (offered[at] ?? 0)), 0) === 0;

function fromBase64(text: string): Binary | null {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    return null;
  }
}
