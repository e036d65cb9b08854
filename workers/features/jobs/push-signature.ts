/** Signs a push as the Standard Webhooks specification says (SPEC J47). No message of this file contains a secret. */
import { assert } from "../../../src/support/assert.ts";
import { bytesOfBase64, utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";

const prefix = "whsec_";

/** @returns the key in a secret, or null if the secret does not have the form of the specification. */
export function keyIn(secret: string): Uint8Array<ArrayBuffer> | null {
  const key = bytesOfBase64(secret.startsWith(prefix) ? secret.slice(prefix.length) : secret);
  const { pushKeyBytesMin, pushKeyBytesMax } = limits.jobs;
  return key !== null && key.length >= pushKeyBytesMin && key.length <= pushKeyBytesMax ? key : null;
}

/**
 * The headers that sign a body, with one signature for each secret.
 * @param id must have no dot, because dots separate the signed parts.
 */
export async function signatureHeaders(
  secrets: readonly string[],
  { id, nowMs, body }: { readonly id: string; readonly nowMs: number; readonly body: string },
): Promise<Readonly<Record<string, string>>> {
  const timestamp = String(Math.floor(nowMs / 1000));
  const signed = utf8(`${id}.${timestamp}.${body}`);
  const signatures = secrets.map(async (secret) => {
    const bytes = keyIn(secret);
    assert(bytes !== null, "J47 a stored secret was validated");
    const key = await crypto.subtle.importKey("raw", bytes, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
    return `v1,${new Uint8Array(await crypto.subtle.sign("HMAC", key, signed)).toBase64()}`;
  });
  const signature = (await Promise.all(signatures)).join(" ");
  return { "webhook-id": id, "webhook-timestamp": timestamp, "webhook-signature": signature };
}
