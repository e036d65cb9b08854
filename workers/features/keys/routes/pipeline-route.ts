/** `GET /pipeline`: a WebSocket for many small requests of one client. */
import { limits } from "../../../../src/support/limits.ts";
import { Pipeline, pipelinesOf } from "./pipeline.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { needs, withOwnLease } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type ResponseOf, type Served } from "../../../http/routing/routes.ts";
import { answerSocket } from "../../../http/streams/server-socket.ts";
import { wantsSocket } from "../../../http/streams/sockets.ts";

const pipelineRoute = route({
  id: "openPipeline",
  method: "GET",
  path: "/pipeline",
  about: "open a WebSocket on which you can send many small operations, and get each result as soon as it is ready",
  permission: withOwnLease(needs("messages", "keys:read", "keys:write")),
  // The operations sent over the socket may write, and each has its own conditions.
  changesNothing: false,
  responses: { 101: { about: "The connection is now a WebSocket" } },
  problems: ["upgrade-required"],
  example: { url: "/pipeline", status: 101 },
});

export const pipelineRoutes: readonly Served[] = [served(pipelineRoute, open)];

function open({ request, context }: Call<typeof pipelineRoute>): ResponseOf<typeof pipelineRoute> {
  const { headers } = request;
  if (!wantsSocket(headers)) {
    const detail = "this path requires a WebSocket: send Connection: Upgrade and Upgrade: websocket";
    throw new Problem("upgrade-required", detail, { headers: { upgrade: "websocket", connection: "Upgrade" } });
  }
  return answerSocket(
    context,
    headers,
    pipelinesOf(context),
    limits.gateway.pipelines,
    (sink) => new Pipeline(context, sink),
  );
}
