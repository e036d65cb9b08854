/**
 * The routes of `/time`. A client exchanges NTP's timestamps with the clock of this gateway or of a region.
 *
 * - `GET /time`: the time as JSON, or a WebSocket for many requests.
 * - `POST /time`: the same, with the request in a JSON body or in an NTP packet.
 * - `GET /time/regions`: the times of all regions, and which of them are wrong.
 * - `GET /time/keys`: the public key that verifies a signed time.
 *
 * The declarations come first, with the texts and examples of the API reference. The handlers follow `timeRoutes`. No
 * route writes to the log.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { bodyOf, jsonBody, mediaTypeOf } from "../../../http/bodies/bodies.ts";
import { invalidQuery, type Parameter } from "../../../http/routing/parameters.ts";
import { problemOf } from "../../../http/responses/problems.ts";
import type { Query } from "../../../http/routing/query.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { wantsSocket } from "../../../http/streams/sockets.ts";
import { readRequestedClock, timeResponse } from "../response.ts";
import { counterKey, spend, timeBucketsOf } from "../../../http/permissions/time-rate-limit.ts";
import { countedAddress } from "../counted-address.ts";
import { keySetOf, timeKeyOf } from "../keys.ts";
import { packetAnswer, packetRefusal, packetType, requestIn } from "../packet.ts";
import {
  requestInQuery,
  requestOf,
  requestParameters,
  requestSchema,
  regionParameter,
  stampParameter,
} from "../request.ts";
import type { TimeRequest } from "../request.ts";
import { measureRegions, measureRegionsOnce } from "../regions.ts";
import { clocksSchema, keySetSchema, timeSchema } from "./schemas.ts";
import { openTimeSocket } from "../socket.ts";

const clockCodes = ["clock-unreachable", "clock-unsynchronised", "rate-limited"] as const;
const requestCodes = [...clockCodes, "unknown-region", "time-key-not-set", "overloaded"] as const;

const getRoute = route({
  id: "getTime",
  method: "GET",
  path: "/time",
  about:
    "get the current time and its largest possible error. With `nonce`, the time is signed. To ask many times, open a WebSocket at this path",
  permission: "any-token",
  parameters: requestParameters,
  responses: {
    101: { about: "A WebSocket that accepts time requests as JSON or as NTP packets" },
    200: { about: "The timestamps, and their largest possible error", json: timeSchema },
  },
  problems: requestCodes,
  example: {
    url: "/time?t1=1798265000000",
    status: 200,
    response: {
      t1: "1798265000000",
      t2: 1798266736325,
      t3: 1798266736325,
      tick_ms: 1,
      precision: -9,
      leap: 0,
      leap_policy: "platform-no-smear",
      stratum: 3,
      root_delay_ms: 0,
      root_dispersion_ms: 27,
      radius_ms: 28,
      assumed_error_ms: 25,
      min_interval_s: 1,
      refid: "c3a0a306",
      region: "wnam",
      dataCentre: "local",
    },
  },
});

const jsonRequest = jsonBody(requestSchema, limits.time.timeRequestBytes);
const jsonOrPacket = {
  ...jsonRequest,
  type: packetType,
  read: async (request: Request) =>
    mediaTypeOf(request.headers) === packetType
      ? bodyOf(request, limits.time.timeRequestBytes)
      : jsonRequest.read(request),
};

/** Only a request with an NTP packet may have the query parameter `region`, because a packet has no such field. */
function packetRegion(headers: Headers, query: Query, { config }: RequestContext): Pick<TimeRequest, "region"> {
  if (mediaTypeOf(headers) !== packetType) refuseInQuery(query, [regionParameter], "the body");
  return requestOf({ region: query.get(regionParameter) ?? undefined }, config);
}

const postRoute = route({
  id: "exchangeTime",
  method: "POST",
  path: "/time",
  about: "get the current time, with the request in a JSON body or in an NTP packet",
  permission: "any-token",
  parameters: [regionParameter],
  changesNothing: true,
  precheck: packetRegion,
  body: jsonOrPacket,
  responses: {
    200: {
      about: "The timestamps, and their largest possible error. The response is an NTP packet if the request was one",
      json: timeSchema,
      type: packetType,
    },
    429: {
      about: "The client has sent too many requests. An NTP request gets an NTP packet with the code `RATE`",
      type: packetType,
    },
    503: {
      about:
        "If the clock is wrong or unreachable, an NTP request gets an NTP packet that says that the clock is not synchronised",
      type: packetType,
    },
  },
  problems: requestCodes,
  example: {
    url: "/time",
    body: { t1: "1798265000000" },
    status: 200,
    response: {
      t1: "1798265000000",
      t2: 1798266736333,
      t3: 1798266736333,
      tick_ms: 1,
      precision: -9,
      leap: 0,
      leap_policy: "platform-no-smear",
      stratum: 3,
      root_delay_ms: 0,
      root_dispersion_ms: 27,
      radius_ms: 28,
      assumed_error_ms: 25,
      min_interval_s: 1,
      refid: "c3a0a306",
      region: "wnam",
      dataCentre: "local",
    },
  },
});

const regionsRoute = route({
  id: "compareClocks",
  method: "GET",
  path: "/time/regions",
  about: "get the time of each region, and find wrong clocks",
  permission: "any-token",
  parameters: [stampParameter],
  responses: {
    200: {
      about: "The reading of each region's clock, and the time on which most of the clocks agree",
      json: clocksSchema,
    },
  },
  problems: clockCodes,
  example: {
    url: "/time/regions",
    status: 200,
    response: {
      dataCentre: "local",
      region: "wnam",
      now: 1798266736354,
      tick_ms: 1,
      precision: -9,
      leap: 0,
      leap_policy: "platform-no-smear",
      stratum: 3,
      root_delay_ms: 0,
      root_dispersion_ms: 27,
      radius_ms: 28,
      assumed_error_ms: 25,
      min_interval_s: 1,
      agreed: { low_ms: -28, high_ms: 29, offset_ms: 0.5, radius_ms: 28.5 },
      truechimer: true,
      regions: [
        {
          region: "wnam",
          reachable: true,
          dataCentre: "local",
          t1: 1798266736347,
          t2: 1798266736348,
          t3: 1798266736348,
          t4: 1798266736348,
          offset_ms: 0.5,
          delay_ms: 1,
          error_bound_ms: 1.5,
          rounds: 4,
          truechimer: true,
        },
      ],
    },
  },
});

const keysRoute = route({
  id: "getTimeKeys",
  method: "GET",
  path: "/time/keys",
  about: "get the public key with which to verify a signed time",
  permission: "any-token",
  responses: { 200: { about: "A JSON Web Key Set", json: keySetSchema } },
  problems: ["time-key-not-set"],
  example: {
    url: "/time/keys",
    status: 200,
    response: {
      keys: [
        {
          kid: "QI3psm9YcJTTaKWWenYJYd2rEIm330HcFTB4h-fZH48",
          kty: "OKP",
          crv: "Ed25519",
          use: "sig",
          x: "gFaTjLL-GgVaXMNE4AemykC2cTS5H35hOjv7GcMIvQE",
        },
      ],
      ephemeral: true,
    },
  },
});

export const timeRoutes: readonly Served[] = [
  served(getRoute, getTime),
  served(postRoute, postTime),
  served(regionsRoute, getRegions),
  served(keysRoute, getKeys),
];

const uncached = { "cache-control": "no-store" };

/**
 * Counts the request against the rate limit of the client's address. Each region's clock has its own count.
 * @throws {Problem} if the client has sent too many requests.
 */
async function countRequest({ request, env, context, arrived }: Call, region: string | null = null): Promise<void> {
  const key = counterKey(countedAddress(context, request.headers), region);
  await spend(key, env.TIME_RATE, timeBucketsOf(context), arrived);
}

/** @throws {Problem} if the query has one of these parameters. `where` tells the client the right place. */
function refuseInQuery(query: Query, parameters: readonly Parameter<unknown>[], where: string): void {
  const named = parameters.find((one) => query.has(one));
  if (named !== undefined) throw invalidQuery(`${named.name} belongs in ${where}`);
}

async function getTime(call: Call<typeof getRoute>): Responds<typeof getRoute> {
  const { request, query, context, env, arrived } = call;
  if (wantsSocket(request.headers)) {
    refuseInQuery(query, requestParameters, "the messages of the WebSocket");
    await countRequest(call);
    return openTimeSocket(context, env, request.headers);
  }

  const wanted = requestInQuery(query, context.config);
  await countRequest(call, wanted.region);
  return jsonResponse(await timeResponse(context, env, wanted, arrived), 200, uncached);
}

async function postTime(call: Call<typeof postRoute>): Responds<typeof postRoute> {
  const { body, context, env, arrived } = call;
  if (body instanceof Uint8Array) return answerPacket(call, body);

  const request = requestOf(body.value, context.config);
  await countRequest(call, request.region);
  return jsonResponse(await timeResponse(context, env, request, arrived), 200, uncached);
}

/** Answers an NTP packet with an NTP packet. */
async function answerPacket(call: Call<typeof postRoute>, bytes: Uint8Array): Promise<Response> {
  // `checked` is the result of the route's `precheck`, which is `packetRegion`.
  const { checked: request, context, arrived } = call;
  const packet = requestIn(bytes);
  const headers = { ...uncached, "content-type": packetType };

  try {
    await countRequest(call, request.region);
    return new Response(packetAnswer(packet, await readRequestedClock(context, request, arrived)), { headers });
  } catch (error) {
    // NTP has packets that report a rate limit or a wrong clock. Any other problem gets the usual JSON response.
    const problem = problemOf(error);
    const refusal = packetRefusal(packet, problem);
    if (refusal === null) throw problem;
    const retry = { "retry-after": problem.options.headers?.["retry-after"] ?? "1" };
    return new Response(refusal, {
      status: problem.code === "rate-limited" ? 429 : 503,
      headers: { ...headers, ...retry },
    });
  }
}

async function getRegions(call: Call<typeof regionsRoute>): Responds<typeof regionsRoute> {
  const { context, query, arrived } = call;
  const t1 = query.get(stampParameter);
  await countRequest(call);

  // Without `t1`, the caller only compares the regions, so the measurement may take its time.
  if (t1 === null) return jsonResponse(await measureRegions(context), 200, uncached);

  // With `t1`, the caller sets its clock by this exchange. It needs a quick response, and this gateway's t2 and t3.
  const measured = await measureRegionsOnce(context);
  return jsonResponse({ t1, t2: arrived, t3: measured.now, ...measured }, 200, uncached);
}

async function getKeys({ env }: Call<typeof keysRoute>): Responds<typeof keysRoute> {
  return jsonResponse(keySetOf(await timeKeyOf(env), env), 200, uncached);
}
