/** The server of `synod etcd`: gRPC on `node:http2`, and etcd's plain HTTP on the same port. */
import { createServer as createHttp1Server } from "node:http";
import { createServer, Http2ServerRequest, Http2ServerResponse, type ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { Dispatcher, type Peer } from "./dispatch.ts";
import { codes, RpcError } from "./errors.ts";
import { GrpcCall } from "./grpc-call.ts";
import { etcdLimits } from "./limits.ts";
import { listen, type Address, type Certificates } from "./listener.ts";
import { Majority } from "./majority.ts";
import { servePlain } from "./plain-http.ts";
import { methodsOf } from "./services.ts";
import { Upstream } from "./upstream.ts";

export interface EtcdOptions {
  readonly listen: Address;
  /** The URL of the deployment, with the namespace. */
  readonly from: string;
  /** The API token of clients that send none. */
  readonly token?: string | undefined;
  readonly tls?: Certificates | undefined;
  /** The URLs that `MemberList` returns. Default: the address at which each client reaches the bridge. */
  readonly clientUrls?: readonly string[] | undefined;
  readonly log: (line: string) => void;
}

export interface EtcdServer {
  readonly url: string;
  /** Logs a line if Synod is unreachable or refuses the bridge's API token. */
  checkUpstream(): Promise<void>;
  /** Ends streams at once, and lets unary calls finish. */
  stop(): Promise<void>;
}

/** @throws the system's error if the server cannot listen on the address. */
export async function serveEtcd({
  listen: address,
  from,
  token,
  tls,
  clientUrls,
  log,
}: EtcdOptions): Promise<EtcdServer> {
  const upstream = new Upstream(from, log, token);
  const majority = new Majority(async (sent, timeoutMs) => upstream.isReady(sent, timeoutMs));
  const dispatcher = new Dispatcher({ token, majority, log });
  const methods = new Map(Object.entries(methodsOf(upstream, majority)));
  const sessions = new Set<ServerHttp2Session>();
  const urlsAt = (socket: Socket) => (authority: string) => clientUrls ?? [listener.urlFor(socket, authority)];
  const answerPlain = (...[request, response, socket]: [...PlainExchange, Socket]): void =>
    void servePlain(request, response, { upstream, token, clientUrls: urlsAt(socket) }).catch((error: unknown) => {
      log(`an HTTP request failed: ${String(error)}`);
      response.destroy();
    });
  const http1 = createHttp1Server({ requestTimeout: 0, headersTimeout: etcdLimits.pingMs }, (request, response) =>
    answerPlain(request, response, request.socket),
  );
  // The server gets its connections from the listener. This event starts its timeouts and its list of connections.
  http1.emit("listening");

  function acceptHttp2(connection: Duplex, socket: Socket): void {
    const session = sessionOn(connection);
    if (session === null) return void socket.destroy();
    const peer: Peer = { unreadBytes: 0, clientUrls: urlsAt(socket) };
    sessions.add(session);
    session.on("close", () => sessions.delete(session));
    session.on("stream", (stream, headers) => {
      // A stream that fails is also closed, which ends its call.
      stream.on("error", ignore);
      if (headers["content-type"]?.startsWith("application/grpc") === true)
        dispatcher.dispatch(methods.get(headers[":path"] ?? ""), new GrpcCall(stream, headers), peer);
      else answerPlain(new Http2ServerRequest(stream, headers, {}, []), new Http2ServerResponse(stream), socket);
    });
  }

  const acceptHttp1 = (socket: Socket): void => void http1.emit("connection", socket);
  const listener = await listen(address, tls, { http1: acceptHttp1, http2: acceptHttp2 }, log);
  return {
    url: listener.url,
    async checkUpstream() {
      await upstream.call("maintenance/alarm", {}, { token }).catch((error: unknown) => {
        if (!(error instanceof RpcError) || error.isTransient) return;
        // `Upstream` has already logged that Synod refuses the token.
        if (error.code === codes.unauthenticated) return;
        const needsLogin = "needs an API token: clients must log in with one as the password, or give --token-file";
        log(
          `${from} ${token === undefined && /user name/.test(error.message) ? needsLogin : `refuses: ${error.message}`}`,
        );
      });
    },
    async stop() {
      dispatcher.stop();
      majority.stop();
      for (const session of sessions) session.close();
      http1.close();
      // The listener closes after the last call.
      await Promise.race([listener.close(), sleep(etcdLimits.stopMs, undefined, { ref: false })]);
      listener.disconnect();
      upstream.close();
    },
  };
}

type PlainExchange = [Parameters<typeof servePlain>[0], Parameters<typeof servePlain>[1]];

const ignore = (): void => undefined;
const unlimited = 2 ** 32 - 1;

/** Starts HTTP/2 on the connection. The session is destroyed if its client stops answering pings. */
function sessionOn(connection: Duplex): ServerHttp2Session | null {
  const server = createServer({
    settings: { maxConcurrentStreams: etcdLimits.callsPerConnection },
    // `dispatch.ts` and `unsent.ts` limit the memory.
    maxSessionMemory: unlimited,
    // By default Node ends a connection after 1,000 cancelled calls, or 1,000 frames that it refuses.
    streamResetBurst: unlimited,
    streamResetRate: unlimited,
    maxSessionInvalidFrames: unlimited,
    maxSessionRejectedStreams: unlimited,
  });
  const started: ServerHttp2Session[] = [];
  server.on("session", (session) => started.push(session)).emit("connection", connection);
  const [session] = started;
  if (session === undefined) return null;
  let timeout: NodeJS.Timeout | undefined;
  const pings = setInterval(() => {
    if (session.destroyed) return;
    timeout = setTimeout(() => session.destroy(), etcdLimits.pingTimeoutMs).unref();
    session.ping(() => clearTimeout(timeout));
  }, etcdLimits.pingMs).unref();
  return session.on("close", () => clearInterval(pings));
}
