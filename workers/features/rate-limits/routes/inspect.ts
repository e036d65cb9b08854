/** Reads a rate limit without taking permits, lists the names in use, refunds permits, and resets a name. */
import * as v from "valibot";
import { standingOf } from "../../../../src/store/rate-limits/permits.ts";
import { byteString, bytesOf, textOf, utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { onPrefix } from "../../../../src/tokens/needs.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, cursorField, fields, integer, named, seconds } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { encodeCursor, foreignCursor, nameCursorParameter } from "../../../http/routing/cursors.ts";
import { invalidQuery, textParameter, wholeParameter, type Parameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import { read } from "../../../replica-client/reads.ts";
import { readCodes, readResponseHeaders, writeCodes } from "../../../replica-client/route-parts.ts";
import { writeHeaders, writeResponseHeaders } from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { memoryKey } from "../../../isolate/memory.ts";
import { refusalsOf } from "../taking.ts";
import { demandOf, meanings, nameSegment, perRule, perSchema, standingFields, standingToJson } from "./limit-json.ts";

const { nameBytes, permits, perSeconds } = limits.rateLimits;
const path = "/limits/{+name}";
const segments = { name: nameSegment };

const limitParameter = wholeParameter("limit", `${meanings.limit}. This parameter is required`, 0, permits);
const costParameter = wholeParameter("cost", meanings.cost, 0, permits);
const perParameter: Parameter<number> = {
  name: "per",
  about: `${meanings.per}. This parameter is required`,
  schema: { type: "number", minimum: 0.001, maximum: perSeconds },
  read(bytes) {
    const per = Number(textOf(bytes));
    if (v.is(perSchema, per)) return per;
    throw invalidQuery(`per ${perRule}`);
  },
};

const peekRoute = route({
  id: "peekLimit",
  method: "GET",
  path,
  segments,
  about: "check whether a call would be allowed, without taking permits",
  permission: needs("path", "limits:read"),
  parameters: [limitParameter, perParameter, costParameter, ...consistencyParameters],
  responses: {
    200: {
      about: "Whether a call would be allowed, and how many permits are left",
      json: named("LimitStanding", fields(standingFields)),
      headers: readResponseHeaders,
    },
  },
  problems: readCodes,
  example: {
    url: "/limits/login/ada?limit=5&per=60",
    status: 200,
    response: { allowed: true, remaining: 5, retryAfter: 0, retryAfterMs: 0, resetAfterMs: 0 },
  },
});

const resetRoute = route({
  id: "resetLimit",
  method: "DELETE",
  path,
  segments,
  about: "make all permits of a rate limit available again",
  permission: needs("path", "limits:reset"),
  headers: writeHeaders,
  responses: {
    200: {
      about: "All permits of the rate limit are available",
      json: fields({
        reset: about("False if all permits were already available, so that there was nothing to reset", v.boolean()),
      }),
      headers: writeResponseHeaders,
    },
  },
  problems: writeCodes,
  example: { after: ["takeLimit"], url: "/limits/login/ada", status: 200, response: { reset: true } },
});

const refundRoute = route({
  id: "refundLimit",
  method: "PATCH",
  path,
  traffic: "limits",
  segments,
  about: "give back permits that an allowed call has taken",
  permission: needs("path", "limits:reset"),
  headers: writeHeaders,
  body: jsonBody(v.strictObject({ refund: about("The number of permits to give back", wholeSchema(1, permits)) })),
  responses: {
    200: {
      about: "The permits that were taken last are available again",
      json: fields({ refunded: about("False if all permits were already available", v.boolean()) }),
      headers: writeResponseHeaders,
    },
  },
  problems: writeCodes,
  example: {
    after: ["takeLimit"],
    url: "/limits/login/ada",
    body: { refund: 1 },
    status: 200,
    response: { refunded: true },
  },
});

const prefixParameter = textParameter(
  "prefix",
  "Lists only the rate limits whose names begin with this text",
  nameBytes,
);
const pageParameter = wholeParameter(
  "limit",
  "The maximum number of rate limits in one page. By default 100",
  1,
  limits.requests.pageKeys,
);
const cursorParameter = nameCursorParameter((after) => (after.length > nameBytes ? null : textOf(bytesOf(after))));
const listedSchema = fields({
  name: about("The name of the rate limit", v.string()),
  limit: about(
    "The maximum number of permits in any interval of `per` seconds, as the last allowed call specified it",
    integer,
  ),
  per: about("The length of the interval in seconds, as the last allowed call specified it", seconds),
  ...standingFields,
  allowed: about("True if at least one permit is available", standingFields.allowed),
  retryAfter: about(
    "The time in seconds until a permit is available, rounded up. It is 0 if one is available now",
    integer,
  ),
});

const listRoute = route(
  {
    id: "listLimits",
    method: "GET",
    path: "/limits",
    about: "list the rate limits that have permits in use",
    permission: needs("query", "limits:read"),
    parameters: [prefixParameter, pageParameter, cursorParameter, ...consistencyParameters],
    responses: {
      200: {
        about: "A page of rate limits, sorted by name. Even an empty page may have a cursor for a further page",
        json: named("LimitPage", fields({ limits: v.array(listedSchema), cursor: cursorField })),
        headers: readResponseHeaders,
      },
    },
    problems: [...readCodes, "invalid-cursor"],
    example: { url: "/limits?prefix=login/", status: 200, response: { limits: [], cursor: null } },
  },
  ({ query }) => [onPrefix("limits:read", query.get(prefixParameter) ?? "")],
);

export const inspectRoutes: readonly Served[] = [
  served(peekRoute, peek),
  served(resetRoute, reset),
  served(refundRoute, refund),
  served(listRoute, list),
];

async function peek({ params: { name }, query, context }: Call<typeof peekRoute>): Responds<typeof peekRoute> {
  const [limit, per] = [query.get(limitParameter), query.get(perParameter)];
  if (limit === null || per === null) throw invalidQuery("limit and per are required, as in ?limit=5&per=60");
  const demand = demandOf({ limit, per, cost: query.get(costParameter) ?? 1 }, "invalid-query");
  const { result, headers } = await read(context, consistencyIn(query), { type: "rate-limit", name }, "rate-limits");
  return jsonResponse(standingToJson(standingOf(result.rows[0]?.entries ?? [], demand, result.now)), 200, headers);
}

async function reset({ request, params: { name }, context }: Call<typeof resetRoute>): Responds<typeof resetRoute> {
  const requested = { method: "DELETE", path: `/limits/${name}`, condition: "always", body: new Uint8Array(0) };
  const operation = { type: "reset-limit", name } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "deleted");
  refusalsOf(context).forget(memoryKey(context, name));
  return jsonResponse({ reset: outcome.existed }, 200, headers);
}

async function refund({ request, params, body, context }: Call<typeof refundRoute>): Responds<typeof refundRoute> {
  const [{ name }, count] = [params, body.value.refund];
  const requested = { method: "PATCH", path: `/limits/${name}`, condition: "always", body: utf8(String(count)) };
  const operation = { type: "refund-permits", name, count } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "deleted");
  refusalsOf(context).forget(memoryKey(context, name));
  return jsonResponse({ refunded: outcome.existed }, 200, headers);
}

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const [prefix, after] = [query.get(prefixParameter) ?? "", query.get(cursorParameter)];
  if (after !== null && !after.startsWith(prefix)) throw foreignCursor();
  const limit = query.get(pageParameter) ?? limits.requests.defaultPageKeys;
  const wanted = { type: "rate-limits", prefix, after, limit } as const;
  const { result, revision, headers } = await read(context, consistencyIn(query), wanted, "rate-limits");
  const listed = result.rows.map((row) => {
    const standing = standingOf(row.entries, { ...row, cost: 1 }, result.now);
    return { name: row.id, limit: row.limit, per: row.perMs / 1000, ...standingToJson(standing) };
  });
  const cursor = result.next === null ? null : encodeCursor({ revision, after: byteString(utf8(result.next)) });
  return jsonResponse({ limits: listed, cursor }, 200, headers);
}
