/** Encodes keys and their entries as JSON, with the same fields in all of Synod's own routes. Pure. */
import * as v from "valibot";
import type { Outcome } from "../../../src/store/shared/command.ts";
import { bytesField } from "../../../src/wire/bytes-field.ts";
import { about, base64Mark, fields, integer, named, revisionField } from "../../http/bodies/schemas.ts";
import type { NamedKey } from "../../http/routing/names.ts";

export { entryJson } from "../../../src/wire/entry-json.ts";

export const keyFields = { key: v.string(), keyEncoding: base64Mark("key") };

export const entryFields = {
  ...keyFields,
  value: about("The key's value. It is absent if the request has `keysOnly`", v.optional(v.string())),
  encoding: base64Mark("value"),
  size: about(
    "The size of the value in bytes. It is present only in the response to `GET /kv` with `keysOnly=true`",
    v.optional(integer),
  ),
  createRevision: about("The revision that created the key", integer),
  modRevision: about("The revision that last changed the key", integer),
  version: about("The number of writes to the key, counting the write that created it", integer),
  lease: about("The id of the lease to which the key is attached, if it has one", v.optional(v.string())),
  expires: about(
    "When the key expires, in milliseconds since 1970. It is absent if the key has neither `ttl` nor `expires`, and in an old version of a key whose expiry was since replaced or has ended",
    v.optional(integer),
  ),
};
export const entrySchema = named("Entry", fields(entryFields));

export const putFields = {
  ...keyFields,
  revision: revisionField,
  version: entryFields.version,
  createRevision: entryFields.createRevision,
};
export const deletionFields = {
  ...keyFields,
  deleted: about("True if the request deleted the key, and false if the key did not exist", v.boolean()),
  revision: revisionField,
};

export const nameToJson = ({ bytes }: Pick<NamedKey, "bytes">) => bytesField("key", "keyEncoding", bytes);

export const putToJson = (key: NamedKey, { revision, version, createRevision }: Extract<Outcome, { type: "put" }>) => ({
  ...nameToJson(key),
  revision,
  version,
  createRevision,
});

export const deletionToJson = (key: NamedKey, { existed, revision }: Extract<Outcome, { type: "deleted" }>) => ({
  ...nameToJson(key),
  deleted: existed,
  revision,
});
