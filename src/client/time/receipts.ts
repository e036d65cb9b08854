/**
 * Verifies chains of signed time receipts: the signatures, the links, and whether two receipts contradict each other.
 * Uses only WebCrypto's Ed25519, so it runs wherever the client runs. Depends on no clock.
 */
import { checkArgument, is } from "../arguments/options.ts";
import { base64url, bytesOfBase64, utf8 } from "../../support/bytes.ts";
import { chainedBytes, contradictionsIn, decodeReceipt, statementBytes } from "../../time/receipt.ts";
import type { Contradiction, Receipt } from "../../time/receipt.ts";

/** A public key that verifies time receipts. */
export interface ReceiptKey {
  /** The key's id, which is a hash of the key (its RFC 7638 thumbprint). A receipt names its key by this id. */
  readonly kid: string;
  /** Resolves to true if `signature` is a valid Ed25519 signature of `bytes` for this key. */
  readonly verify: (bytes: Uint8Array<ArrayBuffer>, signature: Uint8Array<ArrayBuffer>) => Promise<boolean>;
}

/**
 * The result of `verifyChain`. The type is `sound` if every receipt has a valid signature and the hash of the receipt
 * before it. Otherwise the type is `broken`. A sound chain can still have `contradictions`, so check them too.
 */
export type ChainVerdict =
  | {
      readonly type: "broken";
      /** The index of the first invalid receipt in the chain, starting at 0. */
      readonly at: number;
      /**
       * What is wrong with that receipt. With `malformed`, a field is missing or invalid. With `unknown-key`, the key
       * that the receipt names is not in `keys`. With `signature`, the signature is wrong. With `link`, the field
       * `previous` is not the hash of the receipt before, or is not null in the first receipt.
       */
      readonly why: "malformed" | "unknown-key" | "signature" | "link";
    }
  | {
      readonly type: "sound";
      /** The verified receipts, in the order of the chain. */
      readonly receipts: readonly Receipt[];
      /** The pairs of receipts whose times prove that a clock was wrong. Normally the list is empty. */
      readonly contradictions: readonly Contradiction[];
    };

const copied = (bytes: Uint8Array): Uint8Array<ArrayBuffer> => new Uint8Array(bytes);
const digestOf = async (bytes: Uint8Array): Promise<Uint8Array> =>
  new Uint8Array(await crypto.subtle.digest("SHA-256", copied(bytes)));

/**
 * Computes the hash of a signed time receipt. To build a chain of receipts, send the hash as the parameter `previous`
 * of your next `GET /time`.
 * @param receipt The `receipt` from a response of `GET /time`, or one of the `receipts` that `verifyChain` returns.
 */
export async function receiptHash(
  receipt: Receipt | (Omit<Receipt, "radiusMs"> & { readonly radius_ms: number }),
): Promise<string> {
  checkArgument("receiptHash: the receipt", receipt, is.object);
  const radiusMs = "radiusMs" in receipt ? receipt.radiusMs : receipt.radius_ms;
  return (await digestOf(chainedBytes({ ...receipt, radiusMs }))).toHex();
}

/**
 * Reads the public keys that `verifyChain` needs. Keys of other types than Ed25519 are left out.
 * @param value The parsed JSON body of the response to `GET /time/keys`.
 * @returns The keys, or null if the body is invalid. The result is also null if a key's id (`kid`), which must be a
 * hash of that key, is wrong.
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
  checkArgument("receiptKey: the key", x, is.string);
  const raw = bytesOfBase64(x, base64url);
  if (raw?.length !== 32) return null;
  try {
    const key = await crypto.subtle.importKey("raw", raw, "Ed25519", false, ["verify"]);
    return {
      kid: (await digestOf(utf8(`{"crv":"Ed25519","kty":"OKP","x":"${x}"}`))).toBase64(base64url),
      verify: async (bytes, signature) => crypto.subtle.verify("Ed25519", key, signature, bytes),
    };
  } catch {
    return null;
  }
}

/**
 * Verifies a chain of signed time receipts. In a chain, each receipt contains the hash of the receipt before it, which
 * proves their order. The function checks each signature and each of these hashes. It also finds pairs of receipts
 * whose times contradict that order.
 * @param chain The field `receipt` of each response to `GET /time`, in the order of the requests.
 * @param keys The public keys that you trust, from `receiptKeys` or `receiptKey`.
 */
export async function verifyChain(chain: readonly unknown[], keys: readonly ReceiptKey[]): Promise<ChainVerdict> {
  checkArgument("verifyChain: the chain", chain, ["an array", Array.isArray]);
  checkArgument("verifyChain: the keys", keys, is.listOf(is.object));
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
