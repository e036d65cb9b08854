/** Reads one key, and builds the conditional writes that change it. */
import type { EntryJson, TxnResponseJson } from "../../../src/client/json-types.ts";
import { decodeValue, keyFields } from "../../../src/client/keys/encoding.ts";
import { jsonBody, send, type Request } from "../../state/api.ts";
import { path, queryOf, type Name } from "../../state/names.ts";

export interface Stored extends EntryJson {
  readonly bytes: Uint8Array;
}

/** Reads with a transaction, because `GET /kv/{key}` returns neither the version nor the create revision. */
async function read(
  key: Name,
  options: { keysOnly: boolean; revision?: number },
  signal: AbortSignal,
): Promise<EntryJson | undefined> {
  // oxlint-disable-next-line unicorn/no-thenable -- the name of a transaction's branch
  const body = jsonBody({ then: [{ get: { ...keyFields(key.bytes), ...options, limit: 1 } }] });
  const [result] = (await send<TxnResponseJson>({ method: "POST", path: "/txn", ...body, isRead: true }, signal))
    .results;
  return result !== undefined && "get" in result ? result.get.keys?.[0] : undefined;
}

const withBytes = (entry: EntryJson | undefined): Stored | null =>
  entry === undefined ? null : { ...entry, bytes: decodeValue(entry.value ?? "", entry.encoding) };

/** Fetches the value only if it has changed. @returns null if the key does not exist. */
export async function readKey(key: Name, signal: AbortSignal, known?: Stored | null): Promise<Stored | null> {
  if (known && (await read(key, { keysOnly: true }, signal))?.modRevision === known.modRevision) return known;
  return withBytes(await read(key, { keysOnly: false }, signal));
}

/** @returns null if the key did not exist at the revision. */
export const readKeyAt = async (key: Name, revision: number, signal: AbortSignal): Promise<Stored | null> =>
  withBytes(await read(key, { keysOnly: false, revision }, signal));

/**
 * A put that succeeds only if the key is unchanged. It keeps the key's ttl or lease, which a put would otherwise remove.
 * @param over the version that the user has seen, or null for a missing key.
 */
export const putRequest = (key: Name, bytes: Uint8Array, over: Stored | null): Request => ({
  method: "PUT",
  path: path`/kv/${key}` + queryOf(over?.expires === undefined ? { lease: over?.lease } : { keepTtl: true }),
  headers: over === null ? { "if-none-match": "*" } : { "if-match": `"${over.modRevision}"` },
  body: bytes.slice(),
});

export const deleteRequest = (key: Name, over: Stored): Request => ({
  method: "DELETE",
  path: path`/kv/${key}`,
  headers: { "if-match": `"${over.modRevision}"` },
});
