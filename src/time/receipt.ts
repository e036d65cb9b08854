/**
 * Signed receipts of the time: the bytes that are signed, validation, and what a chain of receipts proves. A receipt
 * has a time and a radius, the error that its clock admits. Each receipt signs the hash of the previous one, so it was
 * made later. If an earlier receipt's time minus its radius is above a later one's time plus its radius, one of the two
 * clocks exceeded its radius, and the chain proves it (as in Roughtime). Pure; the caller computes hashes and
 * signatures.
 */
import { bytesOfBase64, utf8 } from "../support/bytes.ts";

const hashPattern = /^[0-9a-f]{64}$/;

/** The signed fields. All numbers are whole milliseconds. */
export interface Statement {
  /** The id of the key that has signed the receipt. It equals the `kid` of a `ReceiptKey`. */
  readonly kid: string;
  /**
   * The `nonce` that you sent in the request. A new random nonce proves that the receipt was made after you chose it.
   */
  readonly nonce: string;
  /** The hash of the previous receipt of the chain, as `receiptHash` computes it. Null in the first receipt. */
  readonly previous: string | null;
  /**
   * The region of the clock that was read. Null if that clock belongs to none of Synod's regions, which can happen if
   * the request has no parameter `region`.
   */
  readonly region: string | null;
  /** The Cloudflare data centre in which the clock was read. */
  readonly dataCentre: string;
  /** The time at which the request arrived, in milliseconds since 1970. */
  readonly t2: number;
  /** The time at which Synod created the response, in milliseconds since 1970. */
  readonly t3: number;
  /**
   * The largest error that Synod claims for `t2` and `t3`, in milliseconds. The response of `GET /time` calls this
   * field `radius_ms`.
   */
  readonly radiusMs: number;
}

/** A signed statement of the time. Synod returns a receipt if a request to `GET /time` has the parameter `nonce`. */
export interface Receipt extends Statement {
  /** The Ed25519 signature of all other fields, in base64. */
  readonly signature: string;
}

export const isNonce = (text: string): boolean => /^[A-Za-z0-9_-]{1,128}$/.test(text);
export const isReceiptHash = (text: string): boolean => hashPattern.test(text);
const isKeyId = (text: string): boolean => /^[A-Za-z0-9_-]{43}$/.test(text);
const isLocation = (text: string): boolean => /^[A-Za-z0-9-]{1,64}$/.test(text);
const isStamp = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;

/**
 * The bytes that are signed: one line for each field, in this order, so that every language can build the same bytes
 * easily. No field can contain a space or a line break, so different statements have different bytes.
 */
export function statementBytes(statement: Statement): Uint8Array {
  const { kid, nonce, previous, region, dataCentre, t2, t3, radiusMs } = statement;
  const lines = [
    "synod-time-receipt 1",
    `kid ${kid}`,
    `nonce ${nonce}`,
    `previous ${previous ?? "-"}`,
    `region ${region ?? "-"}`,
    `data-centre ${dataCentre}`,
    `t2 ${t2}`,
    `t3 ${t3}`,
    `radius ${radiusMs}`,
  ];
  return utf8(`${lines.join("\n")}\n`);
}

/** The bytes whose SHA-256 is the next receipt's `previous`: the statement with its signature. */
export function chainedBytes(receipt: Receipt): Uint8Array {
  const statement = statementBytes(receipt);
  const end = utf8(`signature ${receipt.signature}\n`);
  const bytes = new Uint8Array(statement.length + end.length);
  bytes.set(statement);
  bytes.set(end, statement.length);
  return bytes;
}

/** The JSON form of a receipt. */
export const receiptJson = ({ radiusMs, ...rest }: Receipt) => ({ ...rest, radius_ms: radiusMs });

/** @returns null unless all fields are valid. Unknown fields are left out. */
export function decodeReceipt(value: unknown): Receipt | null {
  if (typeof value !== "object" || value === null) return null;
  const { kid, nonce, previous, region, dataCentre, t2, t3, radius_ms: radiusMs, signature } = value as Foreign;
  if (typeof kid !== "string" || !isKeyId(kid)) return null;
  if (typeof nonce !== "string" || !isNonce(nonce)) return null;
  if (previous !== null && (typeof previous !== "string" || !isReceiptHash(previous))) return null;
  if (region !== null && (typeof region !== "string" || !isLocation(region) || region === "-")) return null;
  if (typeof dataCentre !== "string" || !isLocation(dataCentre)) return null;
  if (!isStamp(t2) || !isStamp(t3) || !isStamp(radiusMs)) return null;
  if (typeof signature !== "string" || bytesOfBase64(signature)?.length !== 64) return null;
  return { kid, nonce, previous, region, dataCentre, t2, t3, radiusMs, signature };
}

type Foreign = Readonly<Record<keyof Receipt | "radius_ms", unknown>>;

/**
 * Two receipts of one chain whose times cannot both be right. The receipt that was made later shows an earlier time,
 * and the `radiusMs` of the two receipts is too small to explain the difference.
 */
export interface Contradiction {
  /** The earlier of the two receipts, as its index in the chain. The chain's first receipt has the index 0. */
  readonly earlier: number;
  /** The later of the two receipts, as its index in the chain. */
  readonly later: number;
  /**
   * The part of the difference that the two values of `radiusMs` do not explain, in milliseconds. For example, if the
   * later receipt shows a time that is 100 ms earlier, and each `radiusMs` is 28, `byMs` is 44.
   */
  readonly byMs: number;
}

const secondMs = 1000;
/** Half a day. Some clocks spread a leap second from the noon before to the noon after, the longest span in use. */
const aroundLeapMs = 43_200_000;
/** 1972-01-01: there were no leap seconds before. */
const firstLeapMs = 63_072_000_000;

/** Whether a leap second can be near: it belongs to the last day of a month (ITU-R TF.460). */
function isNearLeap(unixMs: number): boolean {
  const month = (at: number): number => new Date(at).getUTCMonth();
  return unixMs >= firstLeapMs && month(unixMs - aroundLeapMs) !== month(unixMs + aroundLeapMs);
}

/**
 * Finds contradictions in receipts that were made in this order. Around a possible leap second a difference of up to a
 * second proves nothing, because Unix time repeats that second, and some clocks do so earlier than others. For each
 * receipt it reports only the earlier one that contradicts it most. A later receipt with a much later time proves
 * nothing, because any amount of time may have passed in between.
 */
export function contradictionsIn(
  chain: readonly Pick<Statement, "t2" | "t3" | "radiusMs">[],
): readonly Contradiction[] {
  const found: Contradiction[] = [];
  let worst = { at: -1, earliest: Number.NEGATIVE_INFINITY };
  for (const [later, { t2, t3, radiusMs }] of chain.entries()) {
    // This request arrived after the earlier receipt had been made.
    const byMs = worst.earliest - (t2 + radiusMs) - (isNearLeap(t2) ? secondMs : 0);
    if (byMs > 0) found.push({ earlier: worst.at, later, byMs });
    const earliest = Math.max(t2, t3) - radiusMs;
    if (earliest > worst.earliest) worst = { at: later, earliest };
  }
  return found;
}
