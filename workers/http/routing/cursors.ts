/**
 * Cursors: the position at which a listing continues, opaque to clients. A cursor is the Base64url of the first page's
 * revision and the last key returned. It is neither secret nor signed, because permissions are checked for every page.
 * Pure.
 */
import { revision, type ByteString, type Revision } from "../../../src/support/brand.ts";
import { base64url, byteString, bytesOf, bytesOfBase64 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { Problem } from "../responses/problems.ts";
import { parsedParameter, textParameter, type Parameter } from "./parameters.ts";

export interface Cursor {
  readonly revision: Revision;
  readonly after: ByteString;
}

export function encodeCursor({ revision, after }: Cursor): string {
  return bytesOf(`${revision}:${after}`).toBase64(base64url);
}

/** @throws {Problem} if `encodeCursor` cannot have written `text`. */
export function decodeCursor(text: string): Cursor {
  const bytes = bytesOfBase64(text, base64url);
  const [, digits = "", after = ""] =
    /^(0|[1-9][0-9]{0,15}):(.+)$/s.exec(bytes === null ? "" : byteString(bytes)) ?? [];
  const at = Number(digits);
  if (digits === "" || !Number.isSafeInteger(at) || after.length > limits.requests.keyBytes + 1) {
    throw new Problem("invalid-cursor", "send the cursor of the previous page unchanged");
  }
  return { revision: revision(at), after: after as ByteString };
}

const cursorText = textParameter(
  "cursor",
  "To get the next page, send the `cursor` from the response with the previous page",
  limits.gateway.queryCharacters,
);

export const cursorParameter = parsedParameter(cursorText, decodeCursor);

export const foreignCursor = (): Problem => new Problem("invalid-cursor", "the cursor belongs to another list");

/**
 * The cursor parameter of a list that reads each page at the newest revision. It yields only the last name returned.
 * @param nameIn returns null if this list cannot contain the name.
 */
export const nameCursorParameter = <Name>(nameIn: (after: ByteString) => Name | null): Parameter<Name> =>
  parsedParameter(cursorText, (text) => {
    const name = nameIn(decodeCursor(text).after);
    if (name === null) throw foreignCursor();
    return name;
  });
