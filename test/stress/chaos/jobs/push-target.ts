/** The service that receives the pushed jobs of a chaos run, on loopback. It works as `worker.ts` does. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { pause } from "../clients/pause.ts";
import type { AttemptEvent, Task } from "./judge.ts";

export interface PushTarget {
  readonly url: string;
  readonly seen: readonly AttemptEvent[];
  /** The requests that it refused as if their secret was wrong. */
  readonly refusals: () => number;
  readonly close: () => void;
}

interface Pushed {
  readonly id: string;
  readonly token: number;
  readonly attempt: number;
  readonly data: Task;
}

/** In each period, the target refuses the secret for a while. */
const periodMs = 20_000;
const refusingMs = 3_000;

/** @param urls of the regions, which take the writes of attempts. */
export async function openPushTarget(urls: readonly string[]): Promise<PushTarget> {
  const seen: AttemptEvent[] = [];
  const began = Date.now();
  let refusals = 0;
  const handle = async (request: IncomingMessage): Promise<readonly [status: number, body: unknown]> => {
    if (request.method !== "POST") return [200, null];
    const { id, token, attempt, data } = (await json(request)) as Pushed;
    if ((Date.now() - began) % periodMs > periodMs - refusingMs) {
      refusals += 1;
      return [401, null];
    }
    seen.push({ id, token, wroteAt: null });
    await pause(data.ms);
    const written = await fetch(`${urls[token % urls.length]}/kv/out/${id}`, {
      method: "PUT",
      headers: { "if-attempt": String(request.headers["synod-attempt"]) },
      body: String(token),
      signal: AbortSignal.timeout(10_000),
    });
    const { revision } = (await written.json()) as { readonly revision: number };
    if (written.ok) seen.push({ id, token, wroteAt: revision });
    return written.ok && attempt > data.failures ? [200, { key: data.key, token }] : [500, null];
  };
  const server = createServer((request, response) => {
    void handle(request)
      .catch(() => [500, null] as const)
      .then(([status, body]) => response.writeHead(status).end(JSON.stringify(body)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    seen,
    refusals: () => refusals,
    close: () => server.close().closeAllConnections(),
  };
}
