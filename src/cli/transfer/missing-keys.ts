/** Finds the keys of an import that do not exist yet. One listing costs far less than a read of each key. */
import { SynodError } from "../../client/index.ts";
import type { KeyPageJson } from "../../client/json-types.ts";
import { decodeValue, percent } from "../../client/keys/encoding.ts";
import { readPages } from "../../client/transport/reads.ts";
import type { Transport } from "../../client/transport/transport.ts";
import type { ByteString } from "../../support/brand.ts";
import { byteString } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";

/**
 * Lists the common prefix of the names. The listing ends early if it finds more other keys than there are names, or if
 * Synod refuses it, as for an API token that may read only parts of the prefix.
 * @returns the names that are known to be missing. Any other one may exist.
 */
export async function findMissing(transport: Transport, names: readonly ByteString[]): Promise<ReadonlySet<string>> {
  // The reads of one batch take a single request, too.
  if (names.length <= limits.requests.batchOperations) return new Set();

  const missing = new Set(names);
  const query = { prefix: percent(commonPrefix(names), "the prefix"), limit: limits.requests.pageKeys, keysOnly: true };
  let [last, others] = ["", 0];
  try {
    for await (const { keys, cursor } of readPages<KeyPageJson>(transport, "/kv", {}, query)) {
      for (const { key, keyEncoding } of keys) {
        const name = byteString(decodeValue(key, keyEncoding));
        if (!missing.delete(name)) others += 1;
        last = name;
      }
      if (cursor === null) return missing;
      if (others > names.length) break;
    }
  } catch (error) {
    if (!SynodError.is(error) || error.retryable) throw error;
  }
  return new Set([...missing].filter((name) => name < last));
}

/** Ends before the first character that is not ASCII, so that it cuts none in two. */
function commonPrefix(names: readonly ByteString[]): string {
  let prefix = /^[\u0000-\u007f]*/.exec(names[0] ?? "")?.[0] ?? "";
  for (const name of names) while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return prefix;
}
