/**
 * Verifies chains of signed time receipts: the signatures, the links, and whether two receipts contradict each other.
 * Uses only WebCrypto's Ed25519, so it runs wherever the client runs. Depends on no clock.
 */
import { base64Of, bytesOfBase64, utf8 } from "../support/bytes.ts";
import { chainedBytes, contradictionsIn, decodeReceipt, statementBytes } from "../time/receipt.ts";
import type { Contradiction, Receipt } from "../time/receipt.ts";

/** A public key that verifies time receipts. */
export interface ReceiptKey {
  /** The key's id, which is its fingerprint. */
  readonly kid: string;
  /** Checks an Ed25519 signature of the bytes. */
  readonly verify: (bytes: Uint8Array<ArrayBuffer>, signature: Uint8Array<ArrayBuffer>) => Promise<boolean>;
}

/** The result of `verifyChain`. */
export type ChainVerdict =
  | {
      readonly type: "broken";
      /** The position of the first invalid receipt, from 0. */
      readonly at: number;
      /** Malformed, signed with an unknown key, a wrong signature, or not linked to the previous receipt. */
      readonly why: "malformed" | "unknown-key" | "signature" | "link";
    }
  | {
      readonly type: "sound";
      readonly receipts: readonly Receipt[];
      /** The pairs of receipts whose times contradict their order, beyond the error that each clock admits. */
      readonly contradictions: readonly Contradiction[];
    };

const copied = (bytes: Uint8Array): Uint8Array<ArrayBuffer> => new Uint8Array(bytes);
const digestOf = async (bytes: Uint8Array): Promise<Uint8Array> =>
  new Uint8Array(await crypto.subtle.digest("SHA-256", copied(bytes)));
const base64url = (bytes: Uint8Array): string =>
  base64Of(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

/**
 * Computes the hash of a signed time receipt. Pass the hash as `previous` when you request the next receipt of a chain.
 */
export async function receiptHash(receipt: Receipt): Promise<string> {
  return [...(await digestOf(chainedBytes(receipt)))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

/**
 * Reads the public keys from the JSON of `GET /time/keys`. Keys of other types than Ed25519 are left out.
 * @returns The keys, or null if the JSON is invalid or any key has a wrong fingerprint.
 */
export async function receiptKeys(value: unknown): Promise<readonly ReceiptKey[] | null> {
  if (typeof value !== "object" || value === null || !("keys" in value) || !Array.isArray(value.keys)) return null;
  const found: ReceiptKey[] = [];
  for (const key of value.keys as readonly unknown[]) {
    if (typeof key !== "object" || key === null) return null;
    const { kty, crv, x, kid } = key as Readonly<Record<string, unknown>>;
    if (kty !== "OKP" || crv !== "Ed25519" || typeof x !== "string") continue;
    const one = await receiptKey(x);
    if (one === null || (kid !== undefined && kid !== one.kid)) return null;
    found.push(one);
  }
  return found;
}

/**
 * Imports one public key that verifies time receipts.
 * @param x The 32 bytes of the Ed25519 key, in base64url.
 * @returns The key, or null if the bytes are not a key.
 */
export async function receiptKey(x: string): Promise<ReceiptKey | null> {
  const raw = bytesOfBase64(`${x.replaceAll("-", "+").replaceAll("_", "/")}=`);
  if (raw?.length !== 32) return null;
  try {
    const key = await crypto.subtle.importKey("raw", raw, "Ed25519", false, ["verify"]);
    return {
      kid: base64url(await digestOf(utf8(`{"crv":"Ed25519","kty":"OKP","x":"${x}"}`))),
      verify: async (bytes, signature) => crypto.subtle.verify("Ed25519", key, signature, bytes),
    };
  } catch {
    return null;
  }
}

/**
 * Verifies a chain of signed time receipts. It checks each signature and each link to the previous receipt, and finds
 * receipts whose times contradict their order.
 * @param chain The receipts, in the order in which they were requested.
 */
export async function verifyChain(chain: readonly unknown[], keys: readonly ReceiptKey[]): Promise<ChainVerdict> {
  const receipts: Receipt[] = [];
  let previous: string | null = null;
  for (const [at, value] of chain.entries()) {
    const receipt = decodeReceipt(value);
    if (receipt === null) return { type: "broken", at, why: "malformed" };
    const key = keys.find(({ kid }) => kid === receipt.kid);
    if (key === undefined) return { type: "broken", at, why: "unknown-key" };
    const signature = bytesOfBase64(receipt.signature) ?? new Uint8Array(0);
    if (!(await key.verify(copied(statementBytes(receipt)), signature)))
      return { type: "broken", at, why: "signature" };
    if (receipt.previous !== previous) return { type: "broken", at, why: "link" };
    previous = await receiptHash(receipt);
    receipts.push(receipt);
  }
  return { type: "sound", receipts, contradictions: contradictionsIn(receipts) };
}
