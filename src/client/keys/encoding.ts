/** Converts keys and values to their forms in JSON and in URLs, and back. No conversion loses a byte. */
import { isAscii, utf8 } from "../../support/bytes.ts";
import { hasEscapes } from "../../support/json/json-shape.ts";
import { invalid } from "../error.ts";
import { remedies, type Remedy } from "../arguments/mistakes.ts";
import { checkArgument, is, secret } from "../arguments/options.ts";
import { refusePattern } from "./patterns.ts";

/** A key or a value. A string is stored as UTF-8. */
export type Bytes = string | Uint8Array;

export const decoder = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

export const decodeValue = (text: string, encoding: string | undefined): Uint8Array =>
  encoding === undefined ? utf8(text) : Uint8Array.fromBase64(text);

/** A wrong value may be a secret number, such as a PIN. */
const bytesRule = secret(is.bytes);

/** @throws {SynodError} */
export function bytesFrom(value: Bytes, what: string, remedy: Remedy = remedies.key): Uint8Array {
  checkArgument(what, value, bytesRule, remedy);
  if (typeof value !== "string") return value;
  if (!value.isWellFormed()) throw invalid(`${what} contains half of a surrogate pair: pass bytes`);
  return utf8(value);
}

/** Text with many escapes is longer than base64. */
const hasFewEscapes = (text: string, bytes: number): boolean =>
  !hasEscapes(text) || JSON.stringify(text).length - 2 <= text.length + bytes / 3;

const fields = (
  name: "key" | "prefix" | "value",
  encoding: string,
  value: Bytes,
  remedy?: Remedy,
): Readonly<Record<string, string>> => {
  // Most keys and values are ASCII, which needs no encoder.
  if (typeof value === "string" && isAscii(value) && hasFewEscapes(value, value.length)) return { [name]: value };
  const bytes = bytesFrom(value, `the ${name}`, remedy);
  const text = decoder.decode(bytes);
  // The decoder replaces what is not UTF-8.
  const isText = !text.includes("\uFFFD") && hasFewEscapes(text, bytes.length);
  return isText ? { [name]: text } : { [name]: bytes.toBase64(), [encoding]: "base64" };
};

export const keyFields = (key: Bytes): Readonly<Record<string, string>> => fields("key", "keyEncoding", key);
export function prefixFields(prefix: Bytes): Readonly<Record<string, string>> {
  refusePattern(prefix);
  return fields("prefix", "keyEncoding", prefix);
}
export const valueFields = (value: Bytes, remedy: Remedy = remedies.value): Readonly<Record<string, string>> =>
  fields("value", "encoding", value, remedy);

/** Percent-encodes every byte, for a query string or a path. */
export const percent = (bytes: Bytes, what: string, remedy?: Remedy): string =>
  [...bytesFrom(bytes, what, remedy)].map((byte) => `%${byte.toString(16).padStart(2, "0")}`).join("");
