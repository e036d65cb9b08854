/** `POST /limits/{name}` takes permits of one rate limit. `POST /limits` does the same for several calls. */
import * as v from "valibot";
import { isLimitName } from "../../../../src/store/rate-limits/permits.ts";
import { limits } from "../../../../src/support/limits.ts";
import { onName } from "../../../../src/tokens/needs.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { about, fields, named } from "../../../http/bodies/schemas.ts";
import { idempotencyKey, isKeyText, keyText } from "../../../http/identity.ts";
import { failureFields } from "../../../http/responses/problem-schema.ts";
import { Problem, problemDocument } from "../../../http/responses/problems.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { writeCodes } from "../../../replica-client/route-parts.ts";
import { takeAll, takeOne, type Taken } from "../taking.ts";
import { nameRule, nameSegment, standingToJson, takeFields, takenFields, takeOf } from "./limit-json.ts";

const allowed = { allowed: true, remaining: 4, retryAfter: 0, retryAfterMs: 0, resetAfterMs: 60_000 };

const takeRoute = route({
  id: "takeLimit",
  method: "POST",
  path: "/limits/{+name}",
  traffic: "limits",
  segments: { name: nameSegment },
  about: "take permits from a rate limit, if enough are left. A permit is the right to do the limited action once",
  permission: needs("path", "limits:write"),
  headers: ["Idempotency-Key"],
  precheck: idempotencyKey,
  body: jsonBody(named("LimitRequest", v.strictObject(takeFields))),
  responses: {
    200: {
      about: "The field `allowed` says whether the call got its permits. A refused call also gets the status 200",
      json: named("LimitTaken", fields(takenFields)),
    },
  },
  problems: writeCodes,
  example: { url: "/limits/login/ada", body: { limit: 5, per: 60 }, status: 200, response: allowed },
});

const most = `must have 1 to ${limits.requests.batchOperations} calls`;
const callSchema = v.strictObject({
  name: v.pipe(
    v.string(),
    v.check((name) => isLimitName(name), `a limit's name ${nameRule}`),
  ),
  ...takeFields,
  idempotencyKey: about(
    "A unique text for this call, like the header `Idempotency-Key`. If you retry the call with the same text " +
      "within 15 seconds, the retry gets the first result, and takes no further permits",
    v.optional(v.pipe(v.string(), v.check(isKeyText, `must have ${keyText}`))),
  ),
});
const callsSchema = v.pipe(
  v.array(callSchema),
  v.minLength(1, most),
  v.maxLength(limits.requests.batchOperations, most),
);
const resultSchema = named(
  "LimitResult",
  v.union([fields({ status: v.literal(200), ...takenFields }), fields(failureFields)]),
);

const takeManyRoute = route(
  {
    id: "takeLimits",
    method: "POST",
    path: "/limits",
    traffic: "limits",
    about: "take permits for up to 1,000 calls in one request. Synod allows or refuses each call separately",
    permission: needs("body", "limits:write"),
    body: jsonBody(v.strictObject({ calls: callsSchema }), limits.requests.keysBodyBytes),
    counts: ({ body }) => body.value.calls.length,
    responses: {
      200: {
        about: "The result of each call, in the order of the request",
        json: fields({ results: v.array(resultSchema) }),
      },
    },
    problems: writeCodes,
    example: {
      url: "/limits",
      body: { calls: [{ name: "login/ada", limit: 5, per: 60 }] },
      status: 200,
      response: { results: [{ status: 200, ...allowed }] },
    },
  },
  undefined,
  ({ body }) => body.value.calls.map(({ name }) => [onName("limits:write", name)]),
);

export const takeRoutes: readonly Served[] = [served(takeRoute, take), served(takeManyRoute, takeMany)];

const headers = { "cache-control": "no-store" };
const toJson = (taken: Taken) => ({ ...standingToJson(taken), ...taken.reserve });

async function take({ params, body, checked: key, context }: Call<typeof takeRoute>): Responds<typeof takeRoute> {
  return jsonResponse(toJson(await takeOne(context, takeOf(params.name, body.value, key))), 200, headers);
}

async function takeMany({ body, refusals, context }: Call<typeof takeManyRoute>): Responds<typeof takeManyRoute> {
  const takes = body.value.calls.map((one, at) => refusals[at] ?? takeOf(one.name, one, one.idempotencyKey ?? null));
  const results = (await takeAll(context, takes)).map((one) => {
    if (!(one instanceof Problem)) return { status: 200 as const, ...toJson(one) };
    const problem = problemDocument(one, "POST");
    return { status: problem.status, problem };
  });
  return jsonResponse({ results }, 200, headers);
}
