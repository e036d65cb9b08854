/**
 * The targets of active checks: a configurable HTTP server, and ports that open and close. They run in the test
 * process, outside workerd, and tests control them by requests. Vitest calls this once.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createListener, type AddressInfo, type Server } from "node:net";
import type { TestProject } from "vitest/node";
import { provideProductBundle } from "./product-bundle.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** Where it listens: `http://127.0.0.1:port`. */
    readonly checkedServer: string;
    /** Whether tests wait in real time instead of changing stored times. */
    readonly checkerLong: boolean;
  }
}

interface Behaviour {
  readonly status: number;
  readonly body: string;
  /** Never answers. */
  readonly hangs?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  /** How long it takes to answer. */
  readonly delayMs?: number;
  /** A request whose body contains this text gets 401. */
  readonly refuses?: string;
}

const behaviours = new Map<string, Behaviour>();
const requests = new Map<string, { method: string; headers: IncomingMessage["headers"]; body: string }[]>();
const listeners = new Map<number, Server>();

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const removeBundle = await provideProductBundle(project);
  const server = createServer((request, response) => void answer(request, response));
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  project.provide("checkedServer", `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  project.provide("checkerLong", process.env["SYNOD_CHECKER"] === "long");
  return async () => {
    removeBundle();
    for (const listener of listeners.values()) listener.close();
    server.closeAllConnections();
    await new Promise((resolve) => {
      server.close(resolve);
    });
  };
}

/** `PUT /control/{name}` sets a behaviour, and `GET` lists its requests. `/ports` opens and closes listeners. */
async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = "", url = "" } = request;
  const body = await textOf(request);
  const [, first = "", name = ""] = url.split("/");
  if (first === "ports") return portsRoute(method, Number(name), response);
  if (first === "control") {
    if (method === "PUT") behaviours.set(name, JSON.parse(body) as Behaviour);
    response.end(JSON.stringify(requests.get(name) ?? []));
    return;
  }
  requests.set(first, [...(requests.get(first) ?? []), { method, headers: request.headers, body }]);
  const {
    status,
    body: says,
    hangs = false,
    headers = {},
    delayMs = 0,
    refuses,
  } = behaviours.get(first) ?? { status: 404, body: "" };
  if (hangs) return;
  await new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
  response.writeHead(refuses !== undefined && body.includes(refuses) ? 401 : status, {
    "content-type": "text/plain",
    ...headers,
  });
  response.end(says);
}

async function portsRoute(method: string, port: number, response: ServerResponse): Promise<void> {
  if (method === "DELETE") {
    listeners.get(port)?.close();
    listeners.delete(port);
    response.end("{}");
    return;
  }
  const listener = createListener((socket) => {
    socket.on("error", () => undefined);
    socket.end();
  });
  await new Promise<void>((resolve) => {
    listener.listen(port, "127.0.0.1", resolve);
  });
  const listening = (listener.address() as AddressInfo).port;
  listeners.set(listening, listener);
  response.end(JSON.stringify({ port: listening }));
}

async function textOf(request: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of request) text += String(chunk);
  return text;
}
