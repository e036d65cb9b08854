/**
 * Shared by the routes of locks and elections: reads the name and the fencing token from the path, and joins or leaves
 * the wait list (the queue of clients, whose first entry holds the lock). The routes supply the texts of responses.
 */
import * as v from "valibot";
import type { ByteString, Revision } from "../../../../src/support/brand.ts";
import { byteString } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { entryKey } from "../../../../src/store/locks/wait-list.ts";
import { secondsSchema } from "../../../http/bodies/fields.ts";
import { about, base64Mark, fields, integer, named } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { bytesField } from "../../../../src/wire/bytes-field.ts";
import { handedOver, handoverPauseMs } from "../../../http/responses/handover.ts";
import { isKeyText, keyText } from "../../../http/identity.ts";
import { lockNameIn, fencingTokenIn } from "../../../http/routing/names.ts";
import { pathBytes } from "../../../http/routing/paths.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Served } from "../../../http/routing/routes.ts";
import type { Segment } from "../../../http/routing/segments.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { acquire, withdraw, type WaitListEntry, type WaitList } from "../wait-list.ts";
import { writeCodes } from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { may } from "../../../http/permissions/permit.ts";
import { onName } from "../../../../src/tokens/needs.ts";

/** @param prefixOf returns the key prefix of the entries of the lock or election with this name. */
export const nameSegment = (kind: WaitList["kind"], prefixOf: (name: Uint8Array) => ByteString): Segment<WaitList> => ({
  about: "The name of the lock or election, percent-encoded. A name has 1 to 512 bytes",
  escapesSlash: true,
  resource: ({ name }) => name,
  read(text) {
    const name = lockNameIn(text);
    return { kind, name, prefix: prefixOf(name) };
  },
});

export const fencingTokenSegment: Segment<Revision> = {
  about: "The fencing token from the response that granted the lock or the leadership",
  integer: true,
  read: fencingTokenIn,
};

export const nameFields = { name: v.string(), nameEncoding: base64Mark("name") };
export const tokenField = about(
  "The fencing token, a number that is higher for each later holder or leader. Send it in `If-Lock` or `If-Election` to guard a write",
  integer,
);
export const ttlField = about("The time to live in seconds, which starts again with each renewal", v.number());
export const heldFields = { ...nameFields, token: tokenField, ttl: ttlField };
export const waitingCountField = about(
  "The number of clients that are waiting to become the holder or leader",
  integer,
);
export const waitField = about(
  "The maximum number of seconds that the request waits if another client holds the lock, or is the leader of the election",
  v.optional(secondsSchema(0, limits.store.lockWaitSeconds), 0),
);

export const nameToJson = ({ name }: Pick<WaitList, "name">) => bytesField("name", "nameEncoding", name);

/** The path that is hashed to recognize a retry. It is the same for every percent-encoding of the name. */
const canonicalPath = ({ kind, prefix }: WaitList, token?: Revision): string => `/${kind}s/${prefix}${token ?? ""}`;

const nothing = new Uint8Array(0);

/** The parts of the request that identify a retry. */
export const requestPartsOf = (
  method: string,
  waitList: WaitList,
  token?: Revision,
  body: Uint8Array<ArrayBuffer> = nothing,
) => ({
  method,
  path: canonicalPath(waitList, token),
  condition: "always",
  body,
});

export interface Taking<Json> {
  readonly waitList: WaitList;
  readonly body: Uint8Array<ArrayBuffer>;
  /** `ttl` and `wait` are in seconds. */
  readonly ttl: number;
  readonly wait: number;
  readonly owner: string | null;
  readonly value: Uint8Array | null;
  /** Fields of the answer besides name, fencing token and ttl. */
  readonly json: Json;
  /** Builds the error for a wait that failed. `mayRead`: the API token may see the first entry's owner or value. */
  readonly taken: (first: WaitListEntry | null, mayRead: boolean) => Problem;
}

/** The header only informs people, so a wrong value is ignored. */
function waitedIn(headers: Headers): number | undefined {
  const seconds = headers.get("synod-waited") ?? "";
  return /^[1-9]\d{0,7}$/.test(seconds) ? Number(seconds) * 1000 : undefined;
}

function waitLeftIn(headers: Headers): number | undefined {
  const seconds = headers.get("synod-wait-left");
  if (seconds === null) return undefined;
  if (/^\d+$/.test(seconds)) return Number(seconds) * 1000;
  throw new Problem("invalid-header", "the header Synod-Wait-Left must be a whole number of seconds");
}

/** Acquires the lock or the leadership, and builds the response. @throws {Problem} from `taking.taken`. */
export async function take<Json extends object>({ request, context }: Call, taking: Taking<Json>) {
  const { headers, signal } = request;
  const { waitList, ttl, wait, owner, value } = taking;
  const parts = requestPartsOf("POST", waitList, undefined, taking.body);
  const entry = { ttlMs: ttl * 1000, owner, value, joinedAt: Math.floor(context.clock()), waitedMs: waitedIn(headers) };
  const leftMs = waitLeftIn(headers);
  const acquiring = acquire(context, { waitList, value: entry, waitMs: wait * 1000, leftMs, parts, headers, signal });
  // Keep `acquire` running if the client disconnects, so that it can still remove the client's entry.
  context.afterwards(acquiring.catch(() => undefined));
  const acquired = await acquiring;
  if (acquired.type === "taken") {
    const { code, message, options } = taking.taken(acquired.first, may(context, onName("locks:read", waitList.name)));
    throw new Problem(code, message, acquired.kept ? { ...options, extra: { ...options.extra, kept: true } } : options);
  }
  const { token, headers: answerHeaders, leave } = acquired;
  const json = { ...nameToJson(waitList), token, ttl, ...taking.json };
  return leave === null
    ? jsonResponse(json, 201, answerHeaders)
    : handedOver(context, signal, json, answerHeaders, leave, 201, handoverPauseMs(request.url));
}

/** Removes an entry, whether it holds the lock or still waits. */
export async function leave({ request, context }: Call, waitList: WaitList, token: Revision) {
  const operation = { type: "delete", key: entryKey(waitList.prefix, token), condition: { type: "always" } } as const;
  const { outcome, headers } = await write(
    context,
    request.headers,
    requestPartsOf("DELETE", waitList, token),
    operation,
    "deleted",
  );
  return { entry: { ...nameToJson(waitList), token }, existed: outcome.existed, headers };
}

const keySegment: Segment<string> = {
  about: "The `Idempotency-Key` of the request that you want to cancel",
  escapesSlash: true,
  read(text) {
    const key = byteString(pathBytes(text));
    if (isKeyText(key)) return key;
    throw new Problem("invalid-name", `an idempotency key must have ${keyText}`);
  },
};

const withdrawnSchema = named(
  "Withdrawn",
  fields({
    ...nameFields,
    withdrawn: about(
      "True if the cancelled request had an entry in the wait list, which Synod has now removed",
      v.boolean(),
    ),
  }),
);

/** The route that withdraws a request for a lock or leadership, for a client that has no fencing token yet. */
export function withdrawal(id: string, kind: WaitList["kind"], name: Segment<WaitList>): Served {
  const declaration = route({
    id,
    method: "DELETE",
    path: `/${kind}s/{name}/requests/{key}`,
    segments: { name, key: keySegment },
    about:
      "cancel the `POST` request that has `{key}` as its `Idempotency-Key`, and remove its entry from the wait list. This works even if that `POST` has not reached Synod yet",
    permission: needs("path", "locks:write"),
    responses: {
      200: {
        about: "The request is cancelled. `withdrawn` says whether it had an entry in the wait list",
        json: withdrawnSchema,
      },
    },
    problems: writeCodes,
    example: { url: `/${kind}s/a/requests/8f14e45f`, status: 200, response: { name: "a", withdrawn: false } },
  });
  return served(declaration, async ({ params, context }) => {
    const withdrawn = await withdraw(context, params.name, params.key);
    return jsonResponse({ ...nameToJson(params.name), withdrawn }, 200, { "cache-control": "no-store" });
  });
}
