/**
 * `GET /services/{service}/events` and `GET /services/-/events?prefix=`: the current state of services, then their
 * changes, as Server-Sent Events. `Follower` finds them. The id of an event is the revision of the read.
 */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import * as keys from "../../../../src/services/keys.ts";
import { fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { closingEvents, eventStream, type EventSource } from "../../../http/streams/event-stream.ts";
import { invalidQuery, parsedParameter, textParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { readCodes } from "../../../replica-client/route-parts.ts";
import type { RequestContext } from "../../../context.ts";
import { Follower, type Scope } from "./service-follower.ts";
import { instanceFields, lookupFields, instanceAddressFields } from "./service-schemas.ts";
import { serviceSegment } from "./service-segments.ts";
import { onPrefix } from "../../../../src/tokens/needs.ts";

export const servicePrefixParameter = parsedParameter(
  textParameter("prefix", "Selects the services whose names begin with this text", limits.gateway.queryCharacters),
  (text) => {
    const prefix = text.toLowerCase();
    if (keys.isServicePrefix(prefix)) return prefix;
    throw invalidQuery("prefix must be the beginning of a service name");
  },
);

const changeSchema = named(
  "InstanceEvent",
  fields({ service: v.string(), ...instanceFields, revision: revisionField }),
);
const responses = {
  200: {
    about: "A stream that begins with the current instances, and continues with their changes",
    resumes: true,
    events: {
      state: named("ServiceState", fields(lookupFields)),
      ready: fields({ services: integer, revision: revisionField }),
      registered: changeSchema,
      changed: changeSchema,
      health: changeSchema,
      suspect: changeSchema,
      deregistered: fields({ ...instanceAddressFields, node: v.optional(v.string()), revision: revisionField }),
      progress: fields({ revision: revisionField }),
      ...closingEvents,
    },
  },
} as const;
const codes = [...readCodes, "result-too-large", "too-many-watches"] as const;

const allRoute = route(
  {
    id: "watchServices",
    method: "GET",
    // No service can be named `-`.
    path: "/services/-/events",
    about: "watch all services, or those with a prefix, as Server-Sent Events",
    permission: needs("query", "services:read"),
    parameters: [servicePrefixParameter],
    responses,
    problems: codes,
    example: {
      url: "/services/-/events?prefix=w",
      status: 200,
      response: 'id: 1\nevent: ready\ndata: {"services":0,"revision":1}\n\n',
    },
  },
  ({ query }) => [onPrefix("services:read", query.get(servicePrefixParameter) ?? "")],
);

const oneRoute = route({
  id: "watchService",
  method: "GET",
  path: "/services/{service}/events",
  segments: { service: serviceSegment },
  about: "watch one service, as Server-Sent Events",
  permission: needs("path", "services:read"),
  responses,
  problems: codes,
  example: {
    url: "/services/web/events",
    status: 200,
    response: 'event: state\ndata: {"service":"web","instances":[],"index":1,"revision":1}\n\n',
  },
});

export const eventsServed: readonly Served[] = [served(allRoute, streamOfServices), served(oneRoute, streamOfService)];

async function streamOfService(call: Call<typeof oneRoute>): Responds<typeof oneRoute> {
  return stream(call, { type: "service", service: call.params.service });
}

async function streamOfServices(call: Call<typeof allRoute>): Responds<typeof allRoute> {
  const prefix = call.query.get(servicePrefixParameter) ?? "";
  return stream(call, { type: "prefix", prefix });
}

async function stream({ request, context }: Call, scope: Scope): Promise<Response> {
  return eventStream(context, request.signal, (watching) => serviceEvents(watching, scope));
}

/** Keeps no step in a variable, where it would stay in memory while the stream waits. */
async function* serviceEvents(context: RequestContext, scope: Scope): EventSource {
  const follower = new Follower(context, scope);
  yield follower.begin();
  for (;;) yield follower.next();
}
