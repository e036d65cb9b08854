/** The service that `callers.ts` calls. Its near instance resets connections, and its far one describes the request. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export const expectedResponses = [
  "PUT /charges/7 4 hono",
  'PUT /charges/8?full 4 "ky"',
  "PUT /payments/9 5 proxy",
  "POST /payments/large 2000000 aaaaaaaa",
  "PUT /payments/10 7 secured",
];

/** @returns the result of a lookup, and a function that stops the servers. */
export async function startInstances(): Promise<{ readonly list: object; readonly stop: () => void }> {
  const describe: RequestListener = (request, response) => {
    const head = `${request.method} ${request.url} ${request.headers["content-length"]}`;
    void text(request).then((body) => response.end(`${head} ${body.slice(-8)}`));
  };
  const near = createServer((request, response) =>
    // These requests are streamed, so they cannot fail over.
    /large|body/.test(request.url ?? "") ? describe(request, response) : request.socket.destroy(),
  );
  const far = createServer(describe);
  const instances = [];
  for (const [region, server] of Object.entries({ near, far })) {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    instances.push({
      instance: region,
      region,
      address: "127.0.0.1",
      port,
      meta: {},
      weights: { passing: 1, warning: 1 },
    });
  }
  const stop = (): void => {
    for (const server of [near, far]) server.close().closeAllConnections();
  };
  return { list: { index: 1, revision: 1, instances }, stop };
}
