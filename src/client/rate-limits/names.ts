/** The names of rate limits. Visitors often choose a part of them, so the library accepts any string. */
import { utf8, utf8Length } from "../../support/bytes.ts";
import { rateLimitLimits } from "../../support/limits/rate-limits.ts";
import { invalid } from "../error.ts";
import { checkArgument, is } from "../arguments/options.ts";

/** Each has at most three bytes, so they fit beside a hash. They keep a name under the prefix that a token may use. */
const keptCharacters = 128;

/** Whether the server accepts the name as it is. @throws {SynodError} `invalid-argument` unless it is a string. */
export function isPlainName(method: string, name: string): boolean {
  checkArgument(`${method}: the name`, name, is.string);
  return name !== "" && utf8Length(name) <= rateLimitLimits.nameBytes && !name.includes("\0") && name.isWellFormed();
}

/** Stands for a name that is not plain: its beginning, and a hash of all of it. */
export async function hashedName(name: string): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", Uint8Array.from(utf8(JSON.stringify(name)))));
  const beginning = name.slice(0, keptCharacters).toWellFormed().replaceAll("\0", "\ufffd");
  return `${beginning}#${hash.toHex()}`;
}

/** Slashes are escaped, so that URL parsers remove no part of a name such as `login/..`. */
export function pathOf(method: string, name: string): string {
  if (name === "." || name === "..")
    throw invalid(`${method}: the name cannot be "${name}", which URLs cannot contain`);
  return `/limits/${encodeURIComponent(name)}`;
}
