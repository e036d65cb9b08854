/** `GET /watch`: changes of keys as Server-Sent Events, or over a WebSocket if the client requests one. */
import * as v from "valibot";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";
import { closingEvents, eventStream } from "../../../http/streams/event-stream.ts";
import { flagParameter, invalidQuery } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { readCodes } from "../../../replica-client/route-parts.ts";
import { watchEvents } from "./watch-events.ts";
import { parseWatch, watchParameters } from "./watch-query.ts";
import { wantsSocket } from "../../../http/streams/sockets.ts";
import { entryFields, entrySchema, keyFields } from "../../keys/entries.ts";
import { openWatch } from "./watch-upgrade.ts";
import { needsOfWatch } from "../../../replica-client/permissions/message-needs.ts";

const previous = about("With `previous=true`", v.optional(v.nullable(entrySchema)));
const author = about(
  "The id of the API token that made the change. Absent for root and for Synod itself",
  v.optional(v.string()),
);
const changeSchema = named(
  "Change",
  v.union([
    fields({ type: v.literal("put"), ...entryFields, author, previous }),
    fields({ type: v.literal("delete"), ...keyFields, modRevision: integer, author, previous }),
  ]),
);
const positionFields = { revision: integer, next: about("The position at which a watch continues", v.string()) };
const positionSchema = named("WatchPosition", fields(positionFields));
const events = {
  ready: positionSchema,
  changes: named(
    "WatchChanges",
    fields({
      ...positionFields,
      events: v.array(changeSchema),
      at: about("With `times=true`: when the revision was made, in ms since 1970", v.optional(integer)),
      more: about("The revision has further changes", v.boolean()),
    }),
  ),
  progress: positionSchema,
  compacted: named("WatchCompacted", fields({ detail: v.string(), compactedRevision: integer })),
  ...closingEvents,
};

const timesParameter = flagParameter("times", "`true`: add the time of each revision. Not for WebSockets");

const watchRoute = route(
  {
    id: "watch",
    method: "GET",
    path: "/watch",
    about: "changes of keys, as Server-Sent Events or over a WebSocket",
    permission: needs("query", "keys:read"),
    parameters: [...watchParameters, timesParameter],
    responses: {
      101: { about: "The WebSocket" },
      200: { about: "One event for each revision", events, resumes: true },
    },
    problems: [...readCodes, "invalid-key", "too-many-watches"],
    example: {
      after: ["putKey"],
      url: "/watch?prefix=g&revision=2",
      status: 200,
      response: 'id: 2\nevent: ready\ndata: {"revision":2,"next":"2"}\n\n',
    },
  },
  ({ query, request }) => needsOfWatch(parseWatch(query, request.headers).followed),
);

export const watchRoutes: readonly Served[] = [served(watchRoute, watch)];

async function watch({ request, query, context, env }: Call<typeof watchRoute>): Responds<typeof watchRoute> {
  const { followed, start } = parseWatch(query, request.headers);
  const withTimes = query.get(timesParameter) ?? false;
  if (withTimes && wantsSocket(request.headers)) throw invalidQuery("times is only for Server-Sent Events");
  if (wantsSocket(request.headers)) return openWatch(context, env, request, followed, start);
  // `catch-up` is in `Accept` because older servers ignore it there, and browsers need no CORS permission for it.
  const marksCatchUp = /;\s*catch-up=true\b/i.test(request.headers.get("accept") ?? "");
  return eventStream(context, request.signal, watchEvents(context, followed, start, marksCatchUp, withTimes));
}
