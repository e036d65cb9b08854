/** Keys and other names. They are bytes, and every byte must survive being put into a URL and read back. Pure. */
import { decodeValue } from "../../src/client/keys/encoding.ts";

export interface Name {
  readonly bytes: Uint8Array;
  /** Percent-encoded, for paths and queries. */
  readonly encoded: string;
  /** The same as `encoded` if the bytes are not UTF-8. */
  readonly text: string;
  readonly isText: boolean;
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @returns null if the bytes are not UTF-8. */
export function utf8In(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

export const hexOfByte = (byte: number): string => byte.toString(16).padStart(2, "0");

export function nameOfBytes(bytes: Uint8Array): Name {
  const text = utf8In(bytes);
  if (text !== null) return { bytes, encoded: encodeURIComponent(text), text, isText: true };
  const escape = (byte: number): string =>
    byte < 128 ? encodeURIComponent(String.fromCharCode(byte)) : `%${hexOfByte(byte).toUpperCase()}`;
  const encoded = Array.from(bytes, escape).join("");
  return { bytes, encoded, text: encoded, isText: false };
}

/** @param encoding the `encoding` field of the API's JSON: `base64`, or undefined for UTF-8 text. */
export const nameOf = (text: string, encoding?: string): Name => nameOfBytes(decodeValue(text, encoding));

/** Decodes a name from a URL. A `%` without two hexadecimal digits is kept, because people type URLs by hand. */
export function nameInAddress(encoded: string): Name {
  const parts = encoded.split(/%([\da-f]{2})/i);
  const bytes = parts.flatMap((part, at) =>
    at % 2 === 1 ? Number.parseInt(part, 16) : [...decodeValue(part, undefined)],
  );
  return nameOfBytes(Uint8Array.from(bytes));
}

export type Query = Readonly<Record<string, Name | string | number | boolean | null | undefined>>;

const encodedOf = (value: Name | string | number | boolean): string =>
  (typeof value === "object" ? value : nameOf(String(value))).encoded;

/** A path with encoded values, as in path`/jobs/${id}`. */
export const path = (texts: TemplateStringsArray, ...values: readonly (Name | string | number)[]): string =>
  String.raw(texts, ...values.map(encodedOf));

/** Leaves out parameters without a value. */
export function queryOf(query: Query): string {
  const pairs = Object.entries(query).map(([name, value]) => `${name}=${encodedOf(value ?? "")}`);
  const text = pairs.filter((pair) => !pair.endsWith("=")).join("&");
  return text === "" ? "" : `?${text}`;
}
