/**
 * Connects the library's pipeline to the gateway's, in virtual time. It stands in for `answerSocket`, which needs the
 * WebSockets of the Workers runtime. Must be called by a simulated program.
 */
import type { PipelineSocket } from "../../../src/client/pipeline/connection.ts";
import { assert } from "../../../src/support/assert.ts";
import { Pipeline } from "../../../workers/features/keys/routes/pipeline.ts";
import { supervise } from "../../../workers/http/permissions/supervision.ts";
import { running } from "../library/client-process.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import type { RequestContext } from "../../../workers/context.ts";

/** Loaded by name, because its types are those of the Workers runtime. */
const admission: string = "../../../workers/gateway/token-admission.ts";
const { admitToken } = (await import(admission)) as {
  admitToken: (
    context: RequestContext,
    request: Request,
    secret: string,
    mayBeForeign: boolean,
  ) => RequestContext | Promise<RequestContext>;
};

const latencyMs = 5;

export function pipelineSocket(gateway: GatewayNode, url: string, secret: string): PipelineSocket {
  const program = running.getStore();
  assert(program !== undefined, "a simulated program opens the socket");
  const closed = Promise.withResolvers<void>();
  let take = (_frame: string): void => undefined;
  const socket: PipelineSocket = {
    send: (frame) => take(frame),
    close: () => closed.resolve(),
    onopen: null,
    onmessage: null,
    onclose: null,
    onerror: null,
  };

  const converse = async (arrived: RequestContext): Promise<void> => {
    const request = new Request(url.replace(/^ws/, "http"), { headers: { upgrade: "websocket" } });
    const context = await admitToken(arrived, request, secret, false);
    const pipeline = new Pipeline(context, {
      unread: 0,
      lacksRoom: false,
      send: (data) => program.receive(latencyMs, () => socket.onmessage?.({ data })),
      close: () => closed.resolve(),
    });
    const stop = supervise(context, [], () => closed.resolve());
    take = (frame) => void context.after(latencyMs, () => pipeline.take(frame));
    program.receive(latencyMs, () => socket.onopen?.(undefined as never));

    await closed.promise;
    stop();
    pipeline.end();
  };
  const tellClosed = (): void => program.receive(latencyMs, () => socket.onclose?.({ code: 1006 } as never));
  running.exit(() => gateway.serve(converse, tellClosed));
  return socket;
}
