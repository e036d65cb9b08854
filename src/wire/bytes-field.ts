/** A field of a JSON answer that holds bytes: as text if they are UTF-8, else as base64 with a field that says so. */
import { hasManyEscapes, textOf } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";

type BytesFields<Name extends string, Encoding extends string> = Readonly<
  Record<Name, string> & Partial<Record<Encoding, "base64">>
>;

/** The bytes as text. Null if they need base64: they are not UTF-8, or are many and JSON escapes would bloat them. */
export const textForJson = (bytes: Uint8Array): string | null =>
  bytes.length > limits.requests.smallValueBytes && hasManyEscapes(bytes) ? null : textOf(bytes);

export function bytesField<Name extends string, Encoding extends string>(
  name: Name,
  encoding: Encoding,
  bytes: Uint8Array,
): BytesFields<Name, Encoding> {
  const text = textForJson(bytes);
  return (text === null ? { [name]: bytes.toBase64(), [encoding]: "base64" } : { [name]: text }) as BytesFields<
    Name,
    Encoding
  >;
}
