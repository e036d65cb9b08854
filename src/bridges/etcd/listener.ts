/** Accepts connections on a TCP port or a Unix socket, with or without TLS. */
import { once } from "node:events";
import { lstatSync, rmSync } from "node:fs";
import { connect, createServer, isIPv6, type AddressInfo, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket } from "node:tls";
import type { Endpoint } from "../../program/listening.ts";
import { greet, type Servers } from "./greeting.ts";
import { etcdLimits } from "./limits.ts";

export type Address = Endpoint | { readonly path: string };

/** The server's certificate and key, in PEM. With `ca`, each client needs a certificate signed by that authority. */
export interface Certificates {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
}

export interface Listener {
  /** The listener's URL as etcd's clients write it, with the port that was assigned. */
  readonly url: string;
  /** The URL at which a client reaches the bridge, from its socket and the host that its request names. */
  urlFor(socket: Socket, authority: string): string;
  /** Accepts no more connections. Settles when the last one has ended. */
  close(): Promise<void>;
  disconnect(): void;
}

export async function listen(
  address: Address,
  tls: Certificates | undefined,
  servers: Servers,
  log: (line: string) => void,
): Promise<Listener> {
  const sockets = new Set<Socket>();
  const logged = new Set<string>();
  const refuse = (cause: string): void => {
    // Each cause is logged only once, because clients retry several times a second.
    if (!logged.has(cause)) log(`a connection failed: ${cause}`);
    logged.add(cause);
  };
  const accepted = (socket: Socket): void => {
    sockets.add(socket);
    socket.on("error", () => socket.destroy());
    socket.on("close", () => sockets.delete(socket));
    greet(socket.setNoDelay(), servers, refuse);
  };
  const server = tls === undefined ? createServer(accepted) : secureServer(tls, accepted, refuse);
  server.maxConnections = etcdLimits.connections;
  await bind(server, address);
  // An error here, such as too many open files, does not affect the existing connections.
  server.on("error", (error) => log(`a connection was not accepted: ${error.message}`));
  const scheme = `${"path" in address ? "unix" : "http"}${tls === undefined ? "" : "s"}://`;
  const { port } = server.address() as AddressInfo;
  const url = "path" in address ? `${scheme}${address.path}` : `${scheme}${hostOf(address.address)}:${port}`;
  return {
    url,
    urlFor(socket, authority) {
      if ("path" in address) return url;
      // Prefer the client's own host and port: the host fits the certificate, and the port may be forwarded. Some
      // clients send no usable `:authority`.
      const [, name] = /^(?:https?:__)?((?:[\w.-]+|\[[\da-f:]+\]):\d+)$/i.exec(authority) ?? [];
      if (name !== undefined) return `${scheme}${name}`;
      return `${scheme}${hostOf(socket.localAddress ?? address.address)}:${port}`;
    },
    close: async () => new Promise((resolve) => void server.close(() => resolve())),
    disconnect: () => sockets.forEach((socket) => socket.destroy()),
  };
}

function hostOf(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/, "");
  return isIPv6(plain) ? `[${plain}]` : plain;
}

function secureServer(tls: Certificates, accept: (socket: Socket) => void, refuse: (cause: string) => void): Server {
  const server = createTlsServer(
    { ...tls, requestCert: tls.ca !== undefined, ALPNProtocols: ["h2", "http/1.1"] },
    accept,
  );
  server.on("tlsClientError", (error: NodeJS.ErrnoException, socket: TLSSocket) => {
    refuse(whyRefused(error, socket));
    socket.destroy();
  });
  return server;
}

function whyRefused({ code = "" }: NodeJS.ErrnoException, { authorizationError }: TLSSocket): string {
  // Despite its declared type, `authorizationError` is null or an error code.
  const untrusted: unknown = authorizationError;
  if (typeof untrusted === "string") return `--trusted-ca-file does not accept the client's certificate (${untrusted})`;
  if (code.includes("DID_NOT_RETURN_A_CERT")) return "the client has no certificate, which --trusted-ca-file demands";
  if (/WRONG_VERSION|HTTP_REQUEST/.test(code)) return "the client does not use TLS";
  if (/BAD_CERTIFICATE|UNKNOWN_CA|CERTIFICATE_UNKNOWN/.test(code)) return "the client does not trust --cert-file";
  return code === "ECONNRESET" ? "the client disconnected, perhaps because it does not trust --cert-file" : code;
}

async function bind(server: Server, address: Address): Promise<void> {
  if ("path" in address) await removeIfStale(address.path);
  server.listen("path" in address ? address : { host: address.address, port: address.port, backlog: 4096 });
  await once(server, "listening");
}

/** Deletes the socket file if nothing listens on it. A killed program leaves such a file behind. */
async function removeIfStale(path: string): Promise<void> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
  } catch (error) {
    // Linux also gives ECONNREFUSED for a plain file, which must not be deleted.
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED" && lstatSync(path).isSocket()) rmSync(path);
  } finally {
    socket.destroy();
  }
}
