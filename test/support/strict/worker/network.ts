/** `fetch` and `connect` within the limits of the current host. Nothing leaves this machine. */
import { connect } from "cloudflare:sockets";
import { invocationsLeftHeader } from "../switches.ts";
import { currentHost } from "./host.ts";
import { real, state } from "./state.ts";

/** The wrapper answers this URL itself. */
export const traceUrl = "https://trace.invalid/cdn-cgi/trace";

function requireLoopback(hostname: string): void {
  if (!/^(127\.\d+\.\d+\.\d+|localhost|\[?::1\]?)$/.test(hostname)) throw new Error(`not on loopback: ${hostname}`);
}

/** Three letters, which differ between all regions. */
const dataCentreOf = (region: string): string =>
  state.switches.dataCentres[region] ?? `${region.slice(0, 2)}${region.slice(-1)}`.toUpperCase();

export async function limitedFetch(input: RequestInfo | URL, init?: RequestInit): Promise<Response> {
  const host = currentHost();
  if (host === undefined) throw new Error("fetch outside of a request or an object");
  const given = init ?? (input instanceof Request ? input : undefined);
  const headers = new Headers(given?.headers);
  headers.set(invocationsLeftHeader, String(host.countFetch()));
  const url = new URL(input instanceof Request ? input.url : input);
  if (url.href === traceUrl) return new Response(`colo=${dataCentreOf(host.identity.region)}\n`);
  if (state.switches.sameZone.includes(url.origin)) return new Response("error code: 1042", { status: 404 });
  requireLoopback(url.hostname);
  const response = host.connection(async () => real.fetch(input, { ...init, headers }));
  return host.delivered(given?.signal ? Promise.race([response, aborted(given.signal)]) : response);
}

/** A request that waits for a connection can be aborted too. */
const aborted = async (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error), { once: true }));

/** Has only the parts of a socket that health checks use. */
export function limitedConnect(address: SocketAddress): Pick<Socket, "opened" | "closed" | "close"> {
  const host = currentHost();
  if (host === undefined) throw new Error("connect outside of a request or an object");
  host.countFetch();
  requireLoopback(address.hostname);
  const closed = Promise.withResolvers<void>();
  let socket: Socket | null = null;
  let isClosed = false;
  const opened = host.connection(async () => {
    if (isClosed) throw new Error("the socket was closed");
    socket = connect(address);
    socket.closed.then(closed.resolve, closed.reject);
    return socket.opened;
  });
  return {
    opened: host.delivered(opened),
    closed: closed.promise,
    close: async () => {
      isClosed = true;
      await socket?.close();
    },
  };
}
