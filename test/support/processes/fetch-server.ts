/** Puts a `fetch` handler behind a URL on loopback. A request's signal aborts when its connection closes. */
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { served, type Served } from "../served.ts";

export const servedFetch = async (handle: (request: Request) => Promise<Response>): Promise<Served> =>
  served(
    createServer((incoming, outgoing) => {
      const connection = new AbortController();
      outgoing.on("close", () => connection.abort());
      void text(incoming).then(async (body) => {
        const init = { method: String(incoming.method), headers: incoming.headers as Record<string, string>, body };
        const response = await handle(new Request("http://127.0.0.1", { ...init, signal: connection.signal }));
        outgoing.writeHead(response.status, Object.fromEntries(response.headers)).end(await response.text());
      });
    }),
  );
