/** `GET /kv`: the keys with a prefix, page by page at one revision. Also with folders, and without values. */
import * as v from "valibot";
import { onPrefix } from "../../../../src/tokens/needs.ts";
import type { ByteString, Revision } from "../../../../src/support/brand.ts";
import { byteString, bytesOf } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { userKey } from "../../../../src/store/shared/key-space.ts";
import type { OutlineWanted } from "../../../../src/store/engine/keys/outline.ts";
import { bytesField } from "../../../../src/wire/bytes-field.ts";
import type { RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { about, base64Mark, cursorField, fields, named, revisionField } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { cursorParameter, encodeCursor } from "../../../http/routing/cursors.ts";
import { checkKeySize } from "../../../http/routing/names.ts";
import { bytesParameter, flagParameter, invalidQuery, wholeParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { confirmEmpty } from "../../decisions/acceptor-set/transfer.ts";
import { entryJson, entrySchema } from "../entries.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { read } from "../../../replica-client/reads.ts";
import { readCodes, readResponseHeaders } from "../../../replica-client/route-parts.ts";
import { asOf, revisionIn, revisionParameter } from "./past-revisions.ts";

const prefixParameter = bytesParameter(
  "prefix",
  "Lists only the keys that begin with these bytes. By default, all keys are listed",
);
const separatorParameter = bytesParameter(
  "separator",
  "Groups keys into folders, for example with `/`. If a key contains the separator after the `prefix`, the response does not list the key. Instead, `folders` has the beginning of that key, up to and including the separator",
);
const keysOnlyParameter = flagParameter(
  "keysOnly",
  "With `true`, the response leaves out the values, and gives the `size` of each value in bytes",
);
const limitParameter = wholeParameter(
  "limit",
  "The maximum number of keys and folders in one page, by default 100. A page ends earlier if its keys and values reach 1 MiB",
  1,
  limits.requests.pageKeys,
);

const pageSchema = named(
  "KeyPage",
  fields({
    keys: v.array(entrySchema),
    folders: about(
      "The folders, if the request has a `separator`. A folder's `prefix` is the beginning that its keys share, up to and including the separator",
      v.optional(v.array(fields({ prefix: v.string(), prefixEncoding: base64Mark("prefix") }))),
    ),
    revision: revisionField,
    cursor: cursorField,
  }),
);

const listRoute = route(
  {
    id: "listKeys",
    method: "GET",
    path: "/kv",
    about: "list keys in order, page by page",
    permission: needs("query", "keys:read"),
    parameters: [
      prefixParameter,
      separatorParameter,
      keysOnlyParameter,
      limitParameter,
      cursorParameter,
      revisionParameter,
      ...consistencyParameters,
    ],
    responses: { 200: { about: "A page of keys with their values", json: pageSchema, headers: readResponseHeaders } },
    problems: [...readCodes, "prefix-moved", "invalid-key", "invalid-cursor"],
    example: {
      after: ["putKey"],
      url: "/kv?prefix=g&limit=10",
      status: 200,
      response: {
        keys: [{ key: "greeting", value: "hello", createRevision: 2, modRevision: 2, version: 1 }],
        revision: 2,
        cursor: null,
      },
    },
  },
  ({ query }) => [onPrefix("keys:read", query.get(prefixParameter) ?? "")],
);

export const keyRoutes: readonly Served[] = [served(listRoute, list)];

/**
 * Replaces the first byte of the stored key in the cursor of an outline (a list with folders or without values). The
 * two kinds of cursor must not be mixed: a plain one has the last key of its page, and an outline's has the next key.
 */
const outlineMark = "o";

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const prefix = query.get(prefixParameter) ?? new Uint8Array(0);
  checkKeySize(prefix, "a prefix");
  const separator = separatorIn(query.get(separatorParameter));
  const keysOnly = query.get(keysOnlyParameter) ?? false;
  const isOutline = keysOnly || separator !== null;
  const stored = userKey(prefix);
  const limit = query.get(limitParameter) ?? limits.requests.defaultPageKeys;
  const wanted = consistencyIn(query);
  const cursor = query.get(cursorParameter);
  if (cursor !== null && !cursor.after.startsWith(isOutline ? outlineMark + stored.slice(1) : stored)) {
    throw new Problem("invalid-cursor", "the cursor belongs to a list with another prefix, separator or keysOnly");
  }
  // Later pages are read at the revision of the first page.
  const revision = revisionIn(query) ?? cursor?.revision ?? null;
  const consistency = revision === null ? wanted : asOf(revision);
  const page = { prefix: stored, limit, revision };
  if (!isOutline) return plainPage(context, consistency, { ...page, after: cursor?.after ?? null });
  const from = cursor === null ? null : userKey(bytesOf(cursor.after.slice(1)));
  return outlinePage(context, consistency, { ...page, from, separator, keysOnly });
}

function separatorIn(bytes: Uint8Array | null): ByteString | null {
  if (bytes === null) return null;
  if (bytes.length >= 1 && bytes.length <= limits.requests.keyBytes) return byteString(bytes);
  throw invalidQuery(`separator must have 1 to ${limits.requests.keyBytes} bytes, as in separator=/`);
}

async function plainPage(
  context: RequestContext,
  consistency: Consistency,
  page: { prefix: ByteString; limit: number; revision: Revision | null; after: ByteString | null },
): Responds<typeof listRoute> {
  const { result, headers } = await read(context, consistency, { type: "list", ...page }, "page");
  // F7: `synod export` and `synod move` ask for revision 1 if a namespace looks unused. It may have lost its data.
  if (page.revision === 1) await confirmEmpty(actingAs(context, system));
  const keys = result.entries.map((entry) => entryJson(entry));
  const last = result.entries.at(-1)?.key;
  const next = result.more && last !== undefined ? encodeCursor({ revision: result.revision, after: last }) : null;
  return jsonResponse({ keys, revision: result.revision, cursor: next }, 200, headers);
}

async function outlinePage(
  context: RequestContext,
  consistency: Consistency,
  wanted: OutlineWanted,
): Responds<typeof listRoute> {
  const { result, headers } = await read(context, consistency, { type: "outline", ...wanted }, "outline");
  const { next, revision } = result;
  const { keysOnly, separator } = wanted;
  const keys = result.keys.map(({ entry, size }) => ({ ...entryJson(entry, keysOnly), ...(keysOnly && { size }) }));
  const folders = result.folders.map((folder) => bytesField("prefix", "prefixEncoding", bytesOf(folder.slice(1))));
  const cursor = next === null ? null : encodeCursor({ revision, after: (outlineMark + next.slice(1)) as ByteString });
  return jsonResponse({ keys, ...(separator !== null && { folders }), revision, cursor }, 200, headers);
}
