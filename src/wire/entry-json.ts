/** The JSON form of a key and its value, the same in listings, transactions and watches. Pure. */
import type { Entry } from "../store/shared/entry.ts";
import { userKeyBytes } from "../store/shared/key-space.ts";
import { bytesField } from "./bytes-field.ts";

export const keyJson = ({ key }: Pick<Entry, "key">) =>
  bytesField("key", "keyEncoding", userKeyBytes(key) ?? new Uint8Array(0));

/** @param keysOnly leaves out the value, which was not read. */
export function entryJson(entry: Entry, keysOnly = false) {
  const { value, createRevision, modRevision, version, lease, expires } = entry;
  return {
    ...keyJson(entry),
    ...(keysOnly ? {} : bytesField("value", "encoding", value)),
    createRevision,
    modRevision,
    version,
    ...(lease === null ? {} : { lease }),
    ...(expires === undefined ? {} : { expires }),
  };
}
