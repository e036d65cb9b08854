/** A gRPC connection with very many streams. */
import { once } from "node:events";
import { constants } from "node:http2";
import { expect, it } from "vitest";
import { framed } from "../../../../src/bridges/etcd/grpc-call.ts";
import { bridged } from "./bridged.ts";
import { sessionAt, headersOf, statusOf } from "./raw-calls.ts";

it("a connection outlasts 1,200 cancelled streams", async () => {
  const session = sessionAt((await bridged()).bridge.url);
  const streams = Array.from({ length: 1200 }, () => session.request({ ...headersOf("/grpc.health.v1.Health/Watch") }));
  for (const stream of streams) stream.on("error", () => undefined).write(framed(Buffer.alloc(0), 0));
  await Promise.all(streams.map(async (stream) => once(stream, "response")));
  for (const stream of streams) stream.resume().close(constants.NGHTTP2_CANCEL);
  await Promise.all(streams.map(async (stream) => stream.destroyed || once(stream, "close")));
  expect(await statusOf(session, framed(Buffer.alloc(0), 0))).toBe("0");
  expect(session.closed).toBe(false);
});
