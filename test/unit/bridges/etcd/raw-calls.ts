/** Calls the bridge over plain HTTP/2, without a gRPC library. */
import { once } from "node:events";
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from "node:http2";
import { onTestFinished } from "vitest";

export function sessionAt(url: string): ClientHttp2Session {
  const session = connect(url);
  onTestFinished(() => session.destroy());
  return session;
}

export const headersOf = (path: string): object => ({
  ":method": "POST",
  ":path": path,
  "content-type": "application/grpc",
});

/** The status of a put with this body. */
export async function statusOf(session: ClientHttp2Session, body: Buffer, more: object = {}): Promise<unknown> {
  const stream = session.request({ ...headersOf("/etcdserverpb.KV/Put"), ...more });
  let status: unknown;
  const note = (headers: IncomingHttpHeaders): void => void (status ??= headers["grpc-status"]);
  await once(stream.on("response", note).on("trailers", note).end(body).resume(), "close");
  return status;
}
